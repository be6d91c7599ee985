package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.wire.access.Operation;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.Dump;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.service.ReplicationResponse.Dumped;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.PollLog;
import io.elanus.wire.service.StreamingService.ReadLog;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Routes replication requests: those that read or write the log go to the owner of their PChannel,
/// and all others to the coordinator.
final class ReplicationRouter {
  private static final long DUMP_WAIT_MS = 1_000;
  private static final int DUMP_BYTES = 1 << 20;

  private ReplicationRouter() {}

  static Operation operationOf(ReplicationRequest request) {
    return switch (request) {
      case Replicate _ -> Operation.CREATE_REPLICATE_STREAM;
      case Dump _ -> Operation.DUMP_MESSAGES;
      default -> Operation.MANAGE_REPLICATION;
    };
  }

  static CompletableFuture<ReplicationResponse> call(
      ProxyServices services, CallContext context, ReplicationRequest request) {
    StreamingService wal = services.streaming();
    return switch (request) {
      case Replicate(var batch) -> wal.replicate(context, batch).thenApply(_ -> Accepted.INSTANCE);
      case Dump(var pchannel, var from) ->
          wal.pollLog(context, new PollLog(pchannel, from, DUMP_WAIT_MS))
              .thenCompose(log -> {
                if (from.isAfter(log.end().next())) {
                  throw DbException.invalid(
                      "start_message_id",
                      "at most " + log.end() + ", the end of " + pchannel,
                      "a later position");
                }
                return wal.readLog(context, new ReadLog(pchannel, from, DUMP_BYTES));
              })
              .thenApply(batch ->
                  new Dumped(
                      new LogBatch(
                          batch.entries().stream().map(ReplicationRouter::redact).toList(),
                          batch.next())));
      default -> services.replication().call(context, request);
    };
  }

  private static LogEntry redact(LogEntry entry) {
    return new LogEntry(
        entry.first(),
        entry.last(),
        entry.messages().stream().map(ReplicationRouter::redact).toList());
  }

  /// Removes tokens, password hashes, and the request digest, against which a secret could be
  /// guessed.
  private static WalMessage redact(WalMessage message) {
    MessageHeader header = message.header();
    if (header.broadcast() == null) {
      return message;
    }
    Message body =
        switch (message.body()) {
          case Message.AlterReplicateConfig alter ->
              new Message.AlterReplicateConfig(
                  alter.after().withoutTokens(),
                  alter.forcePromote(),
                  alter.epoch(),
                  alter.copyId(),
                  alter.restore());
          case Message.AlterAccess access ->
              new Message.AlterAccess(
                  access.users().stream()
                      .map(user -> new UserMeta(user.name(), "", user.description(), user.roles()))
                      .toList(),
                  access.droppedUsers(),
                  access.roles(),
                  access.grants(),
                  access.groups());
          default -> message.body();
        };
    Map<String, String> properties = new TreeMap<>(header.properties());
    properties.remove(MessageHeader.REQUEST_DIGEST);
    return new WalMessage(
        new MessageHeader(
            header.vchannel(),
            header.timeTick(),
            header.lastConfirmed(),
            header.txnId(),
            header.broadcast(),
            header.replicate(),
            properties),
        body);
  }
}
