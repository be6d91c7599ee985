package io.elanus.server.rpc;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.error.ErrorType;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.FilterProfile;
import io.elanus.base.trace.RecordedSpan;
import io.elanus.base.trace.RecordedSpan.Step;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.Metadata;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Encodes the requests and responses of internal RPC. Strings and blobs are length-prefixed, as
/// written by [ByteWriter]. [InternalBody] defines the body, which the `read` methods leave encoded
/// so that the caller can reserve memory first. They throw `DATA_INTEGRITY` for a corrupt frame.
///
/// ```text
/// request: u8      version (9)
///          i32     CRC32C of the rest of the frame
///          string  request id
///          string  idempotency key
///          string  W3C traceparent, empty if not traced
///          i64     nanoseconds until the deadline, -1 for none
///          u8      has caller, [caller]
///          body
/// caller:  string  user
///          varint  number of name bindings (only DDL requests have any), each:
///            string database, u8 has collection, [string collection], i64 id
/// success: u8 0, body
/// explained success: u8 3, step, varint number of entries, each:
///            string condition, string method, i64 rows, i64 bytes
///          body
/// step:    string name, i64 start, i64 duration (microseconds),
///          varint number of attributes, each: string key, u8 is number, i64 or string
///          u8 has failure, [string failure], varint number of steps, steps
/// failure: u8 1, varint error code, u8 flags (1 input error, 2 retriable, 4 object key, 8 reason),
///          string message, [string object key], [string reason]
/// ```
final class InternalFrames {
  private static final Logger LOG = LoggerFactory.getLogger(InternalFrames.class);

  private static final int VERSION = 9;

  private static final int CHECKSUM_END = 1 + Integer.BYTES;
  private static final int SUCCESS = 0;
  private static final int FAILURE = 1;

  private static final int EXPLAINED = 3;
  private static final int FLAG_INPUT_ERROR = 1;
  private static final int FLAG_RETRIABLE = 2;
  private static final int FLAG_OBJECT_KEY = 4;
  private static final int FLAG_REASON = 8;
  private static final long NO_DEADLINE = -1;

  /// The gRPC header that asks for an explained success.
  static final Metadata.Key<String> EXPLAIN =
      Metadata.Key.of("elanus-explain", Metadata.ASCII_STRING_MARSHALLER);

  /// The gRPC header with the id of the running request for which a read is made.
  static final Metadata.Key<String> REQUEST =
      Metadata.Key.of("elanus-request", Metadata.ASCII_STRING_MARSHALLER);

  /// The gRPC trailer with the CPU nanoseconds of such a read, in decimal.
  static final Metadata.Key<String> CPU =
      Metadata.Key.of("elanus-cpu", Metadata.ASCII_STRING_MARSHALLER);

  /// The gRPC header with the principal that a request names, in UTF-8. It affects only scheduling
  /// and usage, so a process that ignores it still responds correctly.
  static final Metadata.Key<byte[]> PRINCIPAL =
      Metadata.Key.of("elanus-principal-bin", Metadata.BINARY_BYTE_MARSHALLER);

  private InternalFrames() {}

  record Request(CallContext context, InternalBody body) {}

  private static int checksum(ByteBuffer frame) {
    CRC32C crc = new CRC32C();
    crc.update(frame.slice(CHECKSUM_END, frame.limit() - CHECKSUM_END));
    return (int) crc.getValue();
  }

  static ByteBuffer writeRequest(CallContext context, Object body, Class<?> type, Clock clock) {
    ByteWriter out = new ByteWriter(128).u8(VERSION).i32(0);
    long remaining =
        context.deadline().isNone() ? NO_DEADLINE : context.deadline().remaining(clock).toNanos();
    boolean isDdl = body instanceof DdlRequest;
    boolean hasCaller = isDdl || !context.caller().user().isEmpty();
    out.string(context.requestId())
        .string(context.idempotencyKey())
        .string(context.span().traceparent())
        .i64(remaining)
        .u8(hasCaller ? 1 : 0);
    if (hasCaller) {
      writeCaller(out, isDdl ? context.caller() : context.caller().unbound());
    }
    ByteBuffer frame = InternalBody.encode(out, body, type);
    return frame.order(ByteOrder.LITTLE_ENDIAN).putInt(1, checksum(frame));
  }

  /// Writes the user and the name bindings: the database and collection ids for which the proxy
  /// authorized each name.
  private static void writeCaller(ByteWriter out, Caller caller) {
    Map<Caller.Name, Long> bindings = new LinkedHashMap<>(caller.bindings());
    out.string(caller.user()).varint(bindings.size());
    bindings.forEach((name, id) -> {
      String collection = name.collection();
      out.string(name.database()).u8(collection == null ? 0 : 1);
      if (collection != null) {
        out.string(collection);
      }
      out.i64(id);
    });
  }

  private static Caller readCaller(ByteReader in) {
    Caller caller = new Caller(in.string(), Operation.UNKNOWN, "");
    for (long remaining = in.varint(); remaining > 0; remaining--) {
      caller.bind(new Caller.Name(in.string(), in.u8() == 0 ? null : in.string()), in.i64());
    }
    return caller.user().isEmpty() ? Caller.NONE : caller;
  }

  static Request readRequest(ByteBuffer frame, Clock clock, Tracer tracer) {
    ByteReader in = reader(frame);
    int version = in.u8();
    if (version != VERSION) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "internal call of version " + version + " is not supported");
    }
    if (in.i32() != checksum(frame)) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "the checksum of an internal call does not match");
    }
    String requestId = in.string();
    String idempotencyKey = in.string();
    Span caller = tracer.resume(in.string());
    long remaining = in.i64();
    Deadline deadline =
        remaining < 0 ? Deadline.NONE : Deadline.after(clock, Duration.ofNanos(remaining));
    CallContext context = new CallContext(deadline, requestId, idempotencyKey, caller);
    return new Request(
        in.u8() == 0 ? context : context.withCaller(readCaller(in)), new InternalBody(in));
  }

  private static ByteReader reader(ByteBuffer frame) {
    return new ByteReader(frame.array(), frame.arrayOffset(), frame.limit());
  }

  static ByteBuffer writeResponse(Object body, Class<?> type) {
    return InternalBody.encode(new ByteWriter(1).u8(SUCCESS), body, type);
  }

  /// Writes an explained success if `span` is recorded, and a plain one otherwise.
  static ByteBuffer writeResponse(Object body, Class<?> type, Span span) {
    if (!(span instanceof RecordedSpan recorded)) {
      return writeResponse(body, type);
    }
    ByteWriter out = new ByteWriter(256).u8(EXPLAINED);
    writeStep(out, recorded.snapshot());
    List<FilterProfile.Entry> entries = recorded.filterProfile().entries();
    out.varint(entries.size());
    entries.forEach(e -> out.string(e.condition()).string(e.method()).i64(e.rows()).i64(e.bytes()));
    return InternalBody.encode(out, body, type);
  }

  private static void writeStep(ByteWriter out, Step step) {
    out.string(step.name()).i64(step.startUs()).i64(step.us()).varint(step.facts().size());
    step.facts()
        .forEach((key, value) -> {
          if (value instanceof Long number) {
            out.string(key).u8(1).i64(number);
          } else {
            out.string(key).u8(0).string(value.toString());
          }
        });
    String failure = step.failure();
    out.u8(failure == null ? 0 : 1);
    if (failure != null) {
      out.string(failure);
    }
    out.varint(step.steps().size());
    step.steps().forEach(child -> writeStep(out, child));
  }

  private static Step readStep(ByteReader in) {
    String name = in.string();
    long startUs = in.i64();
    long us = in.i64();
    Map<String, Object> facts = new TreeMap<>();
    for (int remaining = in.count(); remaining > 0; remaining--) {
      facts.put(in.string(), in.u8() == 0 ? in.string() : Long.valueOf(in.i64()));
    }
    String failure = in.u8() == 0 ? null : in.string();
    List<Step> steps = new ArrayList<>();
    for (int remaining = in.count(); remaining > 0; remaining--) {
      steps.add(readStep(in));
    }
    return new Step(name, startUs, us, facts, failure, steps);
  }

  static ByteBuffer writeFailure(Throwable fault) {
    DbException error = WireStatus.classify(fault);
    if (error.isBug()) {
      // The caller gets only the message.
      LOG.atError().setCause(fault).log("internal call failed unexpectedly");
    }
    String key = error.objectKey();
    ErrorReason reason = error.reason();
    int flags =
        (error.type() == ErrorType.INPUT ? FLAG_INPUT_ERROR : 0)
            | (error.isRetriable() ? FLAG_RETRIABLE : 0)
            | (key != null ? FLAG_OBJECT_KEY : 0)
            | (reason != null ? FLAG_REASON : 0);
    ByteWriter out =
        new ByteWriter(128)
            .u8(FAILURE)
            .varint(error.code().number())
            .u8(flags)
            .string(String.valueOf(error.getMessage()));
    if (key != null) {
      out.string(key);
    }
    if (reason != null) {
      out.string(reason.name());
    }
    return ByteBuffer.wrap(out.toArray());
  }

  /// Returns the body of a success frame, or throws the error of a failure frame.
  static InternalBody readResponse(ByteBuffer frame) {
    return readResponse(frame, Span.NONE);
  }

  /// Also adds the steps and conditions of an explained success to `span`, if that is recorded.
  static InternalBody readResponse(ByteBuffer frame, Span span) {
    ByteReader in = reader(frame);
    int status = in.u8();
    if (status == EXPLAINED && span instanceof RecordedSpan recorded) {
      recorded.attach(readStep(in));
      for (int remaining = in.count(); remaining > 0; remaining--) {
        recorded.filterProfile().add(in.string(), in.string(), in.i64(), in.i64());
      }
      return new InternalBody(in);
    }
    if (status == SUCCESS) {
      return new InternalBody(in);
    }
    ErrorCode code = errorCodeOf(in.count());
    int flags = in.u8();
    DbException failure = DbException.withExactMessage(code, in.string());
    if ((flags & FLAG_OBJECT_KEY) != 0) {
      failure = failure.withObjectKey(in.string());
    }
    if ((flags & FLAG_REASON) != 0) {
      failure = withReason(failure, in.string());
    }
    if ((flags & FLAG_INPUT_ERROR) != 0) {
      throw failure.asInput();
    }
    throw (flags & FLAG_RETRIABLE) != 0 ? failure.asRetriable() : failure.asNonRetriable();
  }

  /// Ignores an unknown reason, because the code and the message remain valid without it.
  private static DbException withReason(DbException failure, String name) {
    for (ErrorReason reason : ErrorReason.values()) {
      if (reason.name().equals(name)) {
        return failure.withReason(reason);
      }
    }
    return failure;
  }

  private static ErrorCode errorCodeOf(int number) {
    for (ErrorCode code : ErrorCode.values()) {
      if (code.number() == number) {
        return code;
      }
    }
    return ErrorCode.UNEXPECTED;
  }
}
