package io.elanus.cli;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.CsvDialect;
import io.elanus.cli.source.Input;
import io.elanus.cli.source.RowConverter;
import io.elanus.cli.source.SchemaInference;
import io.elanus.cli.source.SchemaInference.Choices;
import io.elanus.cli.source.SchemaInference.Model;
import io.elanus.cli.terminal.Terminal;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus import`: creates a collection from files.
///
/// The rows go to a staging collection, which is renamed once it is complete. The target therefore
/// has all rows or does not exist, even if the command is killed.
final class ImportCommand implements Command {
  private static final String DEFAULT_MODEL = "Xenova/all-MiniLM-L6-v2";
  private static final String STAGING_INFIX = "__importing_";

  /// Leaves room for the rest of the staging name within the limit of 255 characters.
  private static final int MAX_STAGING_PREFIX = 230;

  private static final List<DataType> CHOOSABLE_TYPES =
      Stream.of(DataType.values()).filter(ImportCommand::isChoosable).toList();

  /// The options that shape a new schema.
  private static final List<String> SCHEMA_OPTIONS =
      List.of("embed", "model", "analyzer", "primary-key", "auto-id", "type", "metric");

  private static boolean isChoosable(DataType type) {
    return switch (type.kind()) {
      case BOOLEAN, INTEGER, FLOAT, DOUBLE, JSON, ARRAY, FLOAT_VECTOR, SPARSE_VECTOR -> true;
      case STRING -> type != DataType.STRING;
      case BYTE_VECTOR, VECTOR_ARRAY, STRUCT_ARRAY -> false;
    };
  }

  @Override
  public String help() {
    return """
    Usage: elanus import PATH --collection NAME [--embed COLUMN] [OPTIONS]

    Creates a collection from a CSV, JSON Lines, JSON or Parquet file, or from a directory of such files.
    The schema is inferred from the first rows. Text and Markdown files are split into passages and embedded.
    The collection appears only if every row is valid.

    Options:
      --collection NAME      The collection to create.
      --embed COLUMN         Makes this text column searchable by meaning and by keywords (BM25).
      --model NAME           The embedding model: a Hugging Face repository with an ONNX file, which the
                             server downloads, or a model in the server's model directory. With 'none', only
                             keywords are searched (default: Xenova/all-MiniLM-L6-v2).
      --analyzer NAME        Splits the text into keywords: english (default), standard, chinese, or the
                             parameters of an analyzer as JSON.
      --primary-key COLUMN   The primary key (default: the column id if it is unique, else generated keys).
      --auto-id              Generates the primary keys.
      --type COLUMN=TYPE     Overrides an inferred type, such as zip=VarChar. Can be repeated.
      --metric NAME          COSINE (default), L2 or IP.
      --delimiter CHARACTER  The separator in CSV files, or tab (default: detected).
      --quotes yes|no        Whether double quotes enclose values in CSV files (default: yes).
      --skip-invalid         Omits the rows with an invalid value or a repeated key instead of failing.
      --dry-run              Prints the schema and checks every row, but creates no collection.
      --replace              Drops an existing collection of that name once the new one is complete.
      --append               Writes to an existing collection, after checking every row. Rows replace those
                             with the same primary key.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("PATH");
  }

  @Override
  public List<String> options() {
    return List.of(
        "db=",
        "json",
        "collection=",
        "embed=",
        "model=",
        "primary-key=",
        "auto-id",
        "type=",
        "metric=",
        "delimiter=",
        "quotes=",
        "analyzer=",
        "skip-invalid",
        "dry-run",
        "replace",
        "append");
  }

  @Override
  public boolean run(Invocation invocation) {
    RemoteCollection target = invocation.collection(invocation.required("collection"));
    Terminal terminal = invocation.terminal();
    Input input = Input.of(Path.of(invocation.argument(0)), dialect(invocation));
    if (input.skippedFiles() > 0) {
      terminal.note(
          "reading %s and skipping %s of other types"
              .formatted(
                  Terminal.count(input.fileCount(), "file"),
                  Terminal.number(input.skippedFiles())));
    }
    boolean appends = invocation.has("append");
    checkTarget(invocation, target);
    boolean isDryRun = invocation.has("dry-run");
    ServerModels models = new ServerModels(target.client(), terminal, isDryRun);
    CollectionDefinition exported = input.exportedCollection();
    CollectionDefinition definition = appends ? target.describe() : exported;
    boolean isInferred = definition == null;
    if (definition == null) {
      definition = infer(invocation, input, target, models);
    } else if (SCHEMA_OPTIONS.stream().anyMatch(invocation::has)) {
      throw new UsageException(
          "the schema is that of the "
              + (appends ? "existing" : "exported")
              + " collection, so options cannot change it");
    }
    CollectionSchema schema = definition.schema();
    if (!isInferred && !appends) {
      models.installFor(schema);
    }
    if (!terminal.json()) {
      terminal.out().println(SchemaReport.table(schema) + System.lineSeparator());
    }
    RowConverter converter =
        isInferred
            ? RowConverter.forInferred(schema, types(invocation).keySet())
            : RowConverter.forDeclared(schema, /* isExport= */ exported != null);
    RowWriter writer =
        new RowWriter(input, definition, converter, invocation.has("skip-invalid"), terminal);
    long rows =
        isDryRun || appends
            ? writer.check(appends)
            : create(invocation, target, definition, writer);
    if (appends && !isDryRun) {
      rows = writer.append(target);
    }
    ObjectNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("collection", target.name())
            .put("rows", rows)
            .put("skipped", writer.skippedRows())
            .put("imported", !isDryRun);
    terminal.result(
        json.set("fields", SchemaReport.json(schema)),
        (isDryRun
                ? "Checked " + Terminal.count(rows, "row") + "; nothing was imported."
                : "Imported " + Terminal.count(rows, "row") + " into " + target + ".")
            + (writer.skippedRows() == 0
                ? ""
                : " Skipped " + Terminal.count(writer.skippedRows(), "invalid row") + "."));
    return true;
  }

  private static void checkTarget(Invocation invocation, RemoteCollection target) {
    if (invocation.has("append") && invocation.has("replace")) {
      throw new UsageException("--append and --replace exclude each other");
    }
    if (!invocation.has("replace") && target.exists() != invocation.has("append")) {
      throw new CommandException(
          invocation.has("append")
              ? "collection " + target + " does not exist; omit --append to create it"
              : "collection "
                  + target
                  + " exists already; choose another name, or add --append or --replace");
    }
    if (invocation.has("replace") && target.exists()) {
      List<String> aliases = target.describe().description().getAliasesList();
      if (!aliases.isEmpty()) {
        throw new CommandException(
            "a collection with the aliases "
                + aliases
                + " cannot be dropped; import under a new name and move them there");
      }
    }
  }

  private static CsvDialect dialect(Invocation invocation) {
    String delimiter = invocation.option("delimiter");
    String quotes = invocation.option("quotes");
    if (delimiter != null && !delimiter.matches("tab|[\\x01-\\uffff&&[^\"\\r\\n]]")) {
      throw new UsageException("--delimiter needs one character, or tab");
    }
    if (quotes != null && !quotes.matches("yes|no")) {
      throw new UsageException("--quotes needs yes or no");
    }
    return new CsvDialect(
        delimiter == null ? null : delimiter.replace("tab", "\t").charAt(0),
        quotes == null ? null : quotes.equals("yes"));
  }

  private static CollectionDefinition infer(
      Invocation invocation, Input input, RemoteCollection target, ServerModels models) {
    if (invocation.has("auto-id") && invocation.has("primary-key")) {
      throw new UsageException("--auto-id and --primary-key exclude each other");
    }
    String metric = invocation.option("metric", "COSINE").toUpperCase(Locale.ROOT);
    if (!Set.of("COSINE", "L2", "IP").contains(metric)) {
      throw new UsageException("--metric needs COSINE, L2 or IP");
    }
    String embed = invocation.has("embed") ? invocation.option("embed") : input.passageColumn();
    if (embed == null && (invocation.has("model") || invocation.has("analyzer"))) {
      throw new UsageException("--model and --analyzer need --embed");
    }
    String analyzer = invocation.option("analyzer", "english");
    Choices choices =
        new Choices(
            invocation.has("auto-id") ? "" : invocation.option("primary-key"),
            embed,
            analyzer.startsWith("{")
                ? analyzer
                : JsonNodeFactory.instance.objectNode().put("type", analyzer).toString(),
            types(invocation));
    if (embed != null && !choices.types().getOrDefault(embed, DataType.VARCHAR).isString()) {
      throw new UsageException("the column of --embed must be a VarChar or a Text");
    }
    SchemaInference inference = new SchemaInference(input, choices, invocation.terminal()::note);
    String modelName = invocation.option("model", DEFAULT_MODEL);
    Model model = embed == null || modelName.equals("none") ? null : models.install(modelName);
    CollectionSchema schema = inference.schema(target.name(), model);
    if (invocation.has("metric")
        && modelName.equals("none")
        && schema.fields().stream().noneMatch(field -> field.type() == DataType.FLOAT_VECTOR)) {
      throw new UsageException("--metric applies to dense vectors, and the collection has none");
    }
    return CollectionDefinition.of(schema, metric);
  }

  private static Map<String, DataType> types(Invocation invocation) {
    Map<String, DataType> types = new TreeMap<>();
    for (String pair : invocation.options("type")) {
      int equals = pair.lastIndexOf('=');
      DataType type =
          CHOOSABLE_TYPES.stream()
              .filter(each ->
                  equals > 0
                      && each.wireName()
                          .equalsIgnoreCase(pair.substring(equals + 1).replace("_", "")))
              .findFirst()
              .orElseThrow(() ->
                  new UsageException(
                      "--type needs COLUMN=TYPE with one of "
                          + CHOOSABLE_TYPES.stream().map(DataType::wireName).toList()));
      types.put(pair.substring(0, equals), type);
    }
    return types;
  }

  private static long create(
      Invocation invocation,
      RemoteCollection target,
      CollectionDefinition definition,
      RowWriter writer) {
    Terminal terminal = invocation.terminal();
    String prefix =
        target.name().substring(0, Math.min(target.name().length(), MAX_STAGING_PREFIX))
            + STAGING_INFIX;
    for (String name : CollectionsCommand.names(target.client(), target.database())) {
      if (name.matches(Pattern.quote(prefix) + "\\p{XDigit}{8}")) {
        terminal.note("dropping " + name + ", which an unfinished import has left");
        target.sibling(name).drop();
      }
    }
    RemoteCollection staging =
        target.sibling(prefix + HexFormat.of().toHexDigits(new SecureRandom().nextInt()));
    Map<String, String> temporary = writer.isExport() ? definition.copyProperties() : Map.of();
    invocation.onAbort(() -> discard(staging, terminal));
    staging.create(definition, temporary);
    staging.createParts(definition, terminal::note);
    long rows = writer.insert(staging);
    staging.resetProperties(temporary.keySet(), definition);
    staging.load(terminal);
    long stored = staging.count("");
    // Rows with a time to live may have expired already.
    if (stored > rows || (stored < rows && !definition.hasTimeToLive())) {
      throw new CommandException("the server has %d rows instead of %d".formatted(stored, rows));
    }
    if (invocation.has("replace") && target.exists()) {
      target.drop();
      invocation.onAbort(() ->
          terminal.note(
              "the old collection was dropped; unless "
                  + target
                  + " exists, the new rows are in "
                  + staging));
    }
    target
        .client()
        .rest("collections/rename", staging.request().put("newCollectionName", target.name()));
    invocation.onAbort(null);
    return rows;
  }

  private static void discard(RemoteCollection staging, Terminal terminal) {
    try {
      staging.drop();
      terminal.note("nothing was imported");
    } catch (CommandException e) {
      terminal.note(
          "the incomplete collection "
              + staging
              + " could not be dropped; the next import does that");
    }
  }
}
