package io.elanus.cli;

import io.elanus.cli.terminal.Terminal;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus upgrade`: shows or raises the cluster version.
final class UpgradeCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus upgrade [--yes] [OPTIONS]

    Shows the cluster version, which determines the formats that a server or cluster writes,
    and what keeps it from being raised. This requires an administrator.

      --yes                  Raises the version to the latest one. Older releases then refuse
                             the data, so a rollback is no longer possible.

    """;
  }

  @Override
  public List<String> options() {
    return List.of("yes", "json");
  }

  @Override
  public boolean run(Invocation invocation) {
    JsonNode before = call(invocation, /* raise= */ false);
    JsonNode status = invocation.has("yes") ? call(invocation, /* raise= */ true) : before;
    int previous = before.path("version").asInt();
    int version = status.path("version").asInt();
    int latest = status.path("latest").asInt();
    StringBuilder text =
        new StringBuilder(
            version > previous
                ? "Raised the cluster version from " + previous + " to " + version
                : "The cluster version is " + version);
    if (version == latest) {
      text.append(", the latest.");
    } else if (status.path("obstacles").isEmpty()) {
      text.append(
          ". To raise it to %d, add --yes. A rollback is then no longer possible."
              .formatted(latest));
    } else {
      text.append(", and cannot be raised to %d yet:".formatted(latest));
      status
          .path("obstacles")
          .forEach(each -> text.append("\n  ").append(Terminal.printable(each.asString())));
    }
    invocation.terminal().result(status, text.toString());
    return true;
  }

  private static JsonNode call(Invocation invocation, boolean raise) {
    return invocation
        .client()
        .rest("cluster/version", JsonNodeFactory.instance.objectNode().put("raise", raise));
  }
}
