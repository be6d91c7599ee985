package io.elanus.cli;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.ModelId;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.source.SchemaInference.Model;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Makes a server download the local models that it lacks, which only an administrator may do.
/// Methods block and throw [CommandException].
///
/// Confined to the command's thread.
///
/// @param isDryRun whether a missing model is only reported
public record ServerModels(ApiClient client, Terminal terminal, boolean isDryRun) {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /// Only a repository of the hub can be downloaded. For any other name, creating the collection
  /// tells whether the server has the model.
  private static final Pattern REPOSITORY = Pattern.compile("\\w[\\w.-]*/\\w[\\w.-]*");

  /// Throws unless the user has agreed to each download and each remote provider that `schema`,
  /// which comes from a file, needs. A dry run only reports them.
  ///
  /// @param named the values of `--model`, which `schema` must use
  /// @param isConfirmed whether the user agrees to all of them
  public void checkConsent(CollectionSchema schema, List<String> named, boolean isConfirmed) {
    List<String> unused = new ArrayList<>(named);
    List<String> needed = new ArrayList<>();
    for (FunctionSchema function : schema.functions()) {
      Map<String, String> params = function.params();
      ModelId model = Objects.requireNonNullElse(ModelId.of(params), ModelId.unpinned(""));
      String name = model.name();
      // The server ignores the case of a parameter's name.
      if (params.entrySet().stream()
          .anyMatch(each ->
              each.getKey().equalsIgnoreCase("provider")
                  && !each.getValue().equalsIgnoreCase("onnx"))) {
        needed.add(
            "send texts to a provider with the parameters " + params + " (allow it with --yes)");
      } else if (named.contains(name)) {
        unused.removeIf(name::equals);
      } else if (REPOSITORY.matcher(name).matches() && isMissing(describe(model))) {
        needed.add("download the model %1$s (allow it with --model %1$s)".formatted(name));
      }
    }
    if (!unused.isEmpty()) {
      throw new UsageException("the exported collection has no local model " + unused.getFirst());
    }
    if (!needed.isEmpty() && !isConfirmed) {
      String message = "the file would make the server " + String.join(" and ", needed);
      if (!isDryRun) {
        throw new CommandException(message);
      }
      terminal.note(message);
    }
  }

  /// Throws if the vectors of an export come from other weights than the same field of `target`
  /// uses.
  public static void checkSameWeights(CollectionSchema exported, CollectionSchema target) {
    for (FunctionSchema from : exported.functions()) {
      for (FunctionSchema to : target.functions()) {
        ModelId source = ModelId.of(from.params());
        ModelId model = from.outputs().equals(to.outputs()) ? ModelId.of(to.params()) : null;
        if (source != null
            && model != null
            && source.isPinned()
            && !model.accepts(source.digest())) {
          throw new CommandException(
              "the file's vectors in %s are from the model %s, but the collection uses %s; import it as a new collection"
                  .formatted(to.outputs(), source.versionedName(), model.versionedName()));
        }
      }
    }
  }

  private static ObjectNode request(ModelId model) {
    ObjectNode request = JsonNodeFactory.instance.objectNode().put("modelName", model.name());
    return model.isPinned()
        ? request.put("modelDigest", model.digest()).put("modelRevision", model.revision())
        : request;
  }

  private JsonNode describe(ModelId model) {
    return client.rest("models/describe", request(model));
  }

  private static boolean isMissing(JsonNode status) {
    return List.of("NotInstalled", "Failed").contains(status.path("state").asString());
  }

  /// Installs the models that the functions of `schema` use.
  public void installFor(CollectionSchema schema) {
    ModelId.allOf(schema)
        .filter(model -> REPOSITORY.matcher(model.name()).matches())
        .forEach(this::install);
  }

  List<String> installed() {
    return client
        .rest("models/list", JsonNodeFactory.instance.objectNode())
        .valueStream()
        .map(JsonNode::stringValue)
        .toList();
  }

  /// Prints a warning for each local model of `schemas` that the server cannot run. A failure of
  /// the stream is only a warning too, because the copy is valid without its models.
  public void reportMissing(Stream<CollectionSchema> schemas) {
    try {
      for (ModelId model : schemas.flatMap(ModelId::allOf).distinct().toList()) {
        if (!isReady(model)) {
          terminal.note(
              "warning: the server %s lacks the local model %s or has other weights, so requests that embed text with it fail; run 'elanus models install %2$s --uri %1$s', or copy it to elanus.model.folder"
                  .formatted(client.uri(), model.name()));
        }
      }
    } catch (CommandException | DbException e) {
      terminal.note("warning: cannot check for missing local models: " + e.getMessage());
    }
  }

  /// Returns whether the server can run `model`, and prints its notice if it has one.
  boolean isReady(ModelId model) {
    try {
      JsonNode status = describe(model);
      String notice = status.path("notice").asString("");
      if (!notice.isEmpty()) {
        terminal.note("warning: " + notice);
      }
      return status.path("state").asString().equals("Ready");
    } catch (CommandException e) {
      if (!e.isResponse() || e.is(ErrorCode.PRIVILEGE_NOT_PERMITTED)) {
        throw e;
      }
      return false; // The server has no model folder, or the model does not load.
    }
  }

  /// Returns the model once it is ready, or null if a dry run finds it missing.
  public @Nullable Model install(ModelId model) {
    String name = model.name();
    JsonNode status = describe(model);
    if (isMissing(status)) {
      String target =
          name
              + DefaultModel.named(name)
                  .map(known -> " (a download of " + known.sizeMb + " MB)")
                  .orElse("")
              + " on the server";
      if (isDryRun) {
        terminal.note("the import would install the model " + target);
        return null;
      }
      terminal.note("installing the model " + target + ", which requires an admin");
      status = client.rest("models/install", request(model));
    }
    // The server knows only the sizes of the files that it has begun.
    long knownMb = DefaultModel.named(name).map(known -> known.sizeMb).orElse(0);
    try (Progress progress = new Progress(terminal, "downloading", "MB")) {
      while (status.path("state").asString().equals("Downloading")) {
        progress.update(
            status.path("downloadedBytes").asLong() >> 20,
            Math.max(knownMb, status.path("totalBytes").asLong() >> 20));
        ApiClient.pause(POLL_INTERVAL);
        status = describe(model);
        // A load balancer may have chosen a proxy that does not know of the download.
        if (status.path("state").asString().equals("NotInstalled")) {
          status = client.rest("models/install", request(model));
        }
      }
    }
    if (isMissing(status)) {
      String reason = status.path("failReason").asString();
      throw new CommandException(
          reason.isEmpty() ? "the model " + name + " is not installed; try again" : reason);
    }
    return new Model(name, status.path("dimension").asInt());
  }
}
