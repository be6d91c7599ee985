package io.elanus.server.management;

import static io.elanus.server.management.Html.escape;

import io.elanus.server.management.NodeState.Broadcast;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.management.NodeState.Collection;
import io.elanus.server.management.NodeState.Copy;
import io.elanus.server.management.NodeState.Index;
import io.elanus.server.management.NodeState.Lock;
import io.elanus.server.management.NodeState.Memory;
import io.elanus.server.management.NodeState.Progress;
import io.elanus.server.management.NodeState.Server;
import io.elanus.server.management.NodeState.Waiting;
import io.elanus.wire.http.HttpReply;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// Renders a [NodeState] as plain HTML that is also readable in a text browser.
///
/// Thread-safe: stateless.
final class StatusPage {
  /// Limits the page size. The JSON endpoint lists all collections.
  static final int MAX_COLLECTIONS = 500;

  private static final String LINKS =
      """
      <p><a href="/healthz">health</a> · <a href="/metrics">metrics</a> ·
      <a href="/api/v1/_cluster/info">this page as JSON</a> · <a href="/api/v1/_cluster/nodes">nodes</a> ·
      <a href="/explain">explain a read</a></p>
      """;

  private static final int REFRESH_SECONDS = 5;

  private StatusPage() {}

  static HttpReply render(NodeState state) {
    StringBuilder html = Html.begin("Elanus", REFRESH_SECONDS).append(LINKS);
    appendServer(html, state.server());
    if (state.server().coordinatorTerm() == 0) {
      // Empty tables would look like an empty cluster.
      html.append("<p>Collections and channels are shown by the active coordinator.</p>\n");
      return HttpReply.html(Html.end(html));
    }
    appendCollections(html, state.collections());
    appendBroadcasts(html, state.broadcasts());
    appendLockWaits(html, state.waiting());
    appendLocks(html, state.locks());
    appendChannels(html, state.channels());
    return HttpReply.html(Html.end(html));
  }

  private static void appendServer(StringBuilder html, Server server) {
    Memory memory = server.memory();
    String resident = memory.resident() == null ? "" : ", process " + mebibytes(memory.resident());
    beginTable(html, "Server");
    appendRow(html, "state", server.state());
    appendRow(html, "roles", String.join(", ", server.roles()) + " (node " + server.nodeId() + ")");
    appendRow(html, "version", server.version() + " (Milvus contract " + server.contract() + ")");
    if (!server.clients().isEmpty()) {
      appendRow(html, "clients", server.clients());
    }
    appendRow(html, "data", server.data());
    appendRow(html, "up for", duration(server.uptimeSeconds()));
    appendRow(
        html,
        "memory",
        "heap " + mebibytes(memory.heapUsed()) + " of " + mebibytes(memory.heapMax()) + resident);
    if (server.coordinatorTerm() > 0) {
      appendRow(html, "coordinator term", Long.toString(server.coordinatorTerm()));
    }
    endTable(html);
  }

  private static void appendCollections(StringBuilder html, List<Collection> collections) {
    beginTable(html, "Collections (" + collections.size() + ")");
    html.append(
            "<tr><th>name</th><th>load</th><th>flushed rows</th><th>indexes</th><th>fields</th>")
        .append("<th>partitions</th><th>shards</th></tr>\n");
    for (Collection collection :
        collections.subList(0, Math.min(MAX_COLLECTIONS, collections.size()))) {
      html.append("<tr>");
      appendCell(html, collection.database() + "." + collection.name());
      appendCell(html, formatLoad(collection));
      appendNumber(html, collection.rows());
      appendCell(
          html,
          collection.indexes().stream()
              .map(StatusPage::formatIndex)
              .collect(Collectors.joining("; ")));
      appendNumber(html, collection.fields());
      appendNumber(html, collection.partitions());
      appendNumber(html, collection.shards());
      html.append("</tr>\n");
    }
    endTable(html);
    if (collections.size() > MAX_COLLECTIONS) {
      html.append("<p>and ")
          .append(collections.size() - MAX_COLLECTIONS)
          .append(" more; see the JSON for the full list</p>\n");
    }
  }

  private static String formatLoad(Collection collection) {
    return collection.load().equals("loading")
        ? "loading " + collection.loadedPercent() + " %"
        : collection.load();
  }

  private static String formatIndex(Index index) {
    String progress =
        index.state().equals("in progress")
            ? " " + index.indexedRows() + " of " + index.totalRows() + " rows"
            : "";
    String reason = index.failReason().isEmpty() ? "" : " (" + index.failReason() + ")";
    return index.name() + " " + index.type() + " " + index.state() + progress + reason;
  }

  private static void appendBroadcasts(StringBuilder html, List<Broadcast> broadcasts) {
    if (broadcasts.isEmpty()) {
      return;
    }
    beginTable(html, "DDL in progress");
    html.append("<tr><th>type</th><th>request</th><th>state</th><th>for</th><th>holds</th>")
        .append("<th>not appended</th><th>not acknowledged</th><th>retries</th>")
        .append("<th>last error</th></tr>\n");
    for (Broadcast broadcast : broadcasts) {
      html.append("<tr>");
      appendCell(html, broadcast.type());
      appendCell(html, broadcast.request());
      appendCell(html, broadcast.state());
      appendCell(html, broadcast.ageMs() + " ms");
      appendCell(html, String.join(", ", broadcast.keys()));
      Progress progress = broadcast.progress();
      appendCell(html, channels(progress, copy -> !copy.appended()));
      appendCell(html, channels(progress, copy -> !copy.acked()));
      appendNumber(html, progress.appendRetries() + progress.callbackRetries());
      appendCell(html, progress.lastError());
      html.append("</tr>\n");
    }
    endTable(html);
  }

  private static String channels(Progress progress, Predicate<Copy> filter) {
    return progress.copies().stream()
        .filter(filter)
        .map(Copy::channel)
        .collect(Collectors.joining(", "));
  }

  private static void appendLockWaits(StringBuilder html, List<Waiting> waiting) {
    if (waiting.isEmpty()) {
      return;
    }
    beginTable(html, "DDL waiting for locks");
    html.append("<tr><th>request</th><th>for</th><th>waits for</th><th>holds</th></tr>\n");
    for (Waiting request : waiting) {
      html.append("<tr>");
      appendCell(html, request.request());
      appendCell(html, request.ageMs() + " ms");
      appendCell(html, request.waitsFor());
      appendCell(html, String.join(", ", request.holds()));
      html.append("</tr>\n");
    }
    endTable(html);
  }

  /// Lists only contended locks. The JSON endpoint lists all of them.
  private static void appendLocks(StringBuilder html, List<Lock> locks) {
    List<Lock> contended = locks.stream().filter(lock -> !lock.waitedForBy().isEmpty()).toList();
    if (contended.isEmpty()) {
      return;
    }
    beginTable(html, "Contended locks");
    for (Lock lock : contended) {
      String holders =
          "held by "
              + String.join(", ", lock.heldBy())
              + "; waiting: "
              + String.join(", ", lock.waitedForBy());
      appendRow(html, lock.key(), holders);
    }
    endTable(html);
  }

  private static void appendChannels(StringBuilder html, List<Channel> channels) {
    beginTable(html, "Channels");
    html.append("<tr><th>name</th><th>state</th><th>node</th><th>term</th><th>last tick</th>")
        .append("<th>shards</th><th>ServiceTime lag</th></tr>\n");
    for (Channel channel : channels) {
      html.append("<tr>");
      appendCell(html, channel.name());
      appendCell(html, channel.open() ? "open" : "not open");
      appendCell(html, channel.node() == null ? "" : channel.node().toString());
      appendNumber(html, channel.term());
      appendCell(html, channel.lastTick() == null ? "" : channel.lastTick());
      appendNumber(html, channel.shards().size());
      appendCell(html, channel.lagMs() == null ? "" : channel.lagMs() + " ms");
      html.append("</tr>\n");
    }
    endTable(html);
  }

  private static void beginTable(StringBuilder html, String title) {
    html.append("<h2>").append(escape(title)).append("</h2>\n<div><table>\n");
  }

  private static void endTable(StringBuilder html) {
    html.append("</table></div>\n");
  }

  private static void appendRow(StringBuilder html, String label, String value) {
    html.append("<tr><th>").append(escape(label)).append("</th>");
    appendCell(html, value);
    html.append("</tr>\n");
  }

  private static void appendCell(StringBuilder html, String text) {
    html.append("<td>").append(escape(text)).append("</td>");
  }

  private static void appendNumber(StringBuilder html, long value) {
    html.append("<td class=\"n\">").append(value).append("</td>");
  }

  private static String mebibytes(long bytes) {
    return String.format(Locale.ROOT, "%,d MiB", bytes >> 20);
  }

  private static String duration(long seconds) {
    Duration time = Duration.ofSeconds(seconds);
    return time.toDays() > 0
        ? time.toDays() + " d " + time.toHoursPart() + " h"
        : time.toHours() > 0
            ? time.toHours() + " h " + time.toMinutesPart() + " min"
            : time.toMinutes() + " min " + time.toSecondsPart() + " s";
  }
}
