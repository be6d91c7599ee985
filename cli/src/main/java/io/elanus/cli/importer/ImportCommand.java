package io.elanus.cli.importer;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.CollectionsCommand;
import io.elanus.cli.Invocation;
import io.elanus.cli.RowCommand;
import io.elanus.cli.ServerModels;
import io.elanus.cli.UsageException;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.source.DecimalMark;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.source.Input;
import io.elanus.cli.source.ReadOptions;
import io.elanus.cli.source.RowConverter;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.ExactJson;
import io.elanus.wire.meta.WritePolicy;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.node.StringNode;

/// `elanus import`: creates a collection from files.
///
/// The rows go to a staging collection, which is renamed once it is complete. The target therefore
/// has all rows or does not exist, even if the command is killed. Only a [Synchronizer] and
/// `--append` write to the target itself.
public final class ImportCommand implements RowCommand {
  private static final String STAGING_INFIX = "__importing_";

  /// Leaves room for the rest of the staging name within the limit of 255 characters.
  private static final int MAX_STAGING_PREFIX = 230;

  @Override
  public String help() {
    return """
    Usage: elanus import PATH --collection NAME [--sync] [OPTIONS]

    Creates a collection from a CSV, JSON Lines, JSON or Parquet file, or from a directory of such files.
    The schema is inferred from the first rows. Other files are documents, which are split into passages: any
    text, source code, notebooks, PDF, HTML and Office files. Hidden files and those that Git ignores are skipped.
    Files ending in .gz or .zst are decompressed. The collection appears only if every row is valid.

    Options:
      --collection NAME      The collection to create.
      --sync                 Creates the collection, or makes it equal to PATH again: writes the rows that
                             are new or changed, and removes those that it imported and that are gone.
                             Repeat the command to resume it.
      --yes                  Lets --sync remove more than half of its rows, --replace use an empty input,
                             and an export use the models and providers that it names.
      --include PATTERN      Reads only the files that match, such as '*.py' or docs/. Can be repeated.
      --exclude PATTERN      Skips the files that match. Both take the patterns of .gitignore.
      --no-ignore            Also reads the files that Git ignores.
      --reselect             Discards the options that the collection has stored from earlier imports,
                             such as --include, --exclude and --omit.
      --allow-secrets        Also imports keys and passwords, and files such as prod.env or terraform.tfstate.
      --as documents|tables  How the files are read (default: by their types).
      --rows KEY             The array or object with the rows of a JSON file, such as items or /data/items;
                             'none' makes one row of the file (default: detected).
      --null TEXT            A value that stands for null, such as '?'. Can be repeated. NA, NULL and the
                             like are always null in a CSV column without other strings.
      --omit COLUMN          Leaves out a column. Can be repeated.
      --embed COLUMN         Makes this text column searchable by meaning and by keywords (BM25). Can be
                             repeated (default: all text columns together, unless there are vectors).
      --split                Splits the long texts of the first such column into passages, one per row.
      --model NAME           The embedding model: a Hugging Face repository with an ONNX file, which the
                             server downloads, or a model in the server's model directory. With 'none', only
                             keywords are searched (default: Xenova/all-MiniLM-L6-v2 for English, otherwise
                             sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2). For an export,
                             allows the server to download this model, which the file must name.
      --analyzer NAME        Splits the text into keywords: english, standard, chinese, or the parameters
                             of an analyzer as JSON (default: multilingual, which keeps the words of every script).
      --primary-key COLUMN   The primary key (default: the column id if it is unique, else generated keys).
      --auto-id              Generates the primary keys.
      --type COLUMN=TYPE     Overrides an inferred type, such as zip=VarChar. Can be repeated. Naming
                             the type of an existing field lets it round, and take 007 for 7.
      --metric NAME          COSINE (default), L2 or IP.
      --encoding NAME        The encoding of the text files, such as windows-1252 (default: UTF-8). In a
                             directory, files that it would garble are skipped.
      --delimiter CHARACTER  The separator in CSV files, or tab (default: detected).
      --header yes|no        Whether the first row of CSV files names the columns (default: detected).
      --skip-lines N         The number of title or comment lines at the top of CSV files (default: detected).
      --skip-footer N        The number of totals or notes at the end of CSV files.
      --fill-short-rows      Takes the values that a row of a CSV file lacks at its end for null.
      --decimal point|comma  The decimal mark in CSV files (default: detected for each column).
      --quotes yes|no        Whether double quotes enclose values in CSV files (default: yes).
      --skip-invalid         Omits the rows with an invalid value or a repeated key instead of failing.
      --revive               Imports an export although its rows would expire later than in their collection.
      --dry-run              Prints the schema and checks every row, but changes nothing.
      --replace              Replaces an existing collection of that name once the new one is complete. Its
                             definition, aliases and grants are kept, unless an option or the input
                             requires a change. Each change is named.
      --append               Writes to an existing collection, after checking every row. Rows replace those
                             with the same primary key.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("PATH");
  }

  @Override
  public boolean run(Invocation invocation) {
    RemoteCollection target = invocation.collection(invocation.required("collection"));
    Path path = Path.of(invocation.argument(0));
    SelectionOptions selection = new SelectionOptions(invocation, target, path);
    try (Input input =
        new Input(
            path, readOptions(invocation), selection.selection(), invocation.terminal()::note)) {
      return run(invocation, target, input, selection);
    }
  }

  /// Returns false if the target keeps rows whose files could not be read.
  private static boolean run(
      Invocation invocation, RemoteCollection target, Input input, SelectionOptions selection) {
    Terminal terminal = invocation.terminal();
    SchemaOptions options = new SchemaOptions(invocation, input);
    checkTarget(invocation, target, input);
    boolean syncs = invocation.has("sync") && !invocation.has("replace");
    boolean appends = invocation.has("append");
    boolean exists = appends || (syncs && target.exists());
    boolean isDryRun = invocation.has("dry-run");
    CollectionDefinition exported = input.exportedCollection();
    CollectionDefinition old = invocation.has("replace") ? selection.existing() : null;
    Replacement replacement = old == null ? null : new Replacement(old, target.replicas());
    CollectionDefinition definition =
        define(invocation, target, options, input, replacement, exists);
    if (replacement != null) {
      definition = options.successor(replacement, definition, exported != null, selection);
      replacement.report(target, definition, exported, terminal);
    }
    checkExpiry(invocation, input, definition);
    CollectionSchema schema = definition.schema();
    if (!terminal.json() && !(syncs && exists)) {
      terminal.out().println(SchemaReport.table(schema) + System.lineSeparator());
    }
    RowWriter writer =
        new RowWriter(invocation, input, definition, options.typedColumns(), replacement != null);
    RowConverter converter = writer.converter;
    if (replacement != null) {
      replacement
          .keysIndexedAsText()
          .forEach(key -> converter.keepType(key, StringNode.valueOf("")));
    } else if (exists) {
      if (syncs && !isDryRun && !converter.dynamicColumns().isEmpty()) {
        target.load(terminal);
      }
      keepDynamicTypes(target, schema, converter, terminal);
    }
    long rows = isDryRun || appends || syncs || writer.embeds() ? writer.check(exists) : 0;
    ObjectNode json = JsonNodeFactory.instance.objectNode().put("collection", target.name());
    String summary;
    Map<String, Long> kept = Map.of();
    if (syncs && (exists || !isDryRun)) {
      if (!exists) {
        create(
            invocation, target, definition, selection, /* writer= */ null, /* replacement= */ null);
      } else if (!isDryRun) {
        target.load(terminal);
      }
      Synchronizer.Result result =
          new Synchronizer(target, writer).run(invocation.has("yes"), isDryRun, selection::update);
      kept = result.kept();
      summary = report(result, (isDryRun ? "Would synchronize " : "Synchronized ") + target, json);
    } else if (isDryRun) {
      summary = "Checked " + Terminal.count(rows, "row") + "; nothing was imported.";
    } else {
      if (appends) {
        selection.updateForAppend();
      }
      rows =
          appends
              ? writer.append(target)
              : create(invocation, target, definition, selection, writer, replacement);
      summary = "Imported " + Terminal.count(rows, "row") + " into " + target + ".";
    }
    json.put("rows", rows).put("skipped", writer.skippedRows()).put("imported", !isDryRun);
    printResult(json.set("fields", SchemaReport.json(schema)), summary, writer, terminal);
    noteKeptRows(kept, terminal);
    return kept.isEmpty();
  }

  /// Rejects exported rows that would outlive their originals. No query returns the time at which a
  /// row was written, and no insert sets it, so only a `ttl_field` of both collections keeps that.
  private static void checkExpiry(Invocation invocation, Input input, CollectionDefinition target) {
    String field = target.properties().get(PropertyKeys.TTL_FIELD);
    if (!invocation.has("revive")
        && input
            .exportedCollections()
            .filter(CollectionDefinition::hasTimeToLive)
            .anyMatch(source ->
                field == null || !field.equals(source.properties().get(PropertyKeys.TTL_FIELD)))) {
      throw new CommandException(
          "the exported rows have a time to live that the import cannot keep, so expired ones would return; --revive imports them as new rows, and 'elanus backup' makes a copy that keeps their expiry");
    }
  }

  /// Makes the columns without a field keep the types that they have in the rows of `target`.
  private static void keepDynamicTypes(
      RemoteCollection target, CollectionSchema schema, RowConverter converter, Terminal terminal) {
    Set<String> unknown = new LinkedHashSet<>(converter.dynamicColumns());
    String dynamic = CollectionSchema.DYNAMIC_FIELD;
    RowScanner scanner =
        new RowScanner(
            target,
            schema.primaryKey(),
            List.of(schema.primaryKey().name(), dynamic),
            /* zone= */ "");
    for (String column : List.copyOf(unknown)) {
      String filter = "%s[%s] is not null".formatted(dynamic, Page.literal(column));
      Page page;
      try {
        page = unknown.contains(column) ? scanner.next("", /* after= */ null, filter) : null;
      } catch (CommandException e) {
        // An append needs neither a loaded collection nor the privilege to read it.
        terminal.note(
            "warning: the dynamic keys get the types of this input, because the stored ones cannot be read: "
                + e.getMessage());
        return;
      }
      if (page != null) {
        JsonNode stored = ExactJson.DOUBLE.read(page.column(dynamic).stringAt(0));
        stored.forEachEntry((key, value) -> {
          if (!value.isNull() && unknown.remove(key)) {
            converter.keepType(key, value);
          }
        });
      }
    }
  }

  private static void printResult(
      ObjectNode json, String summary, RowWriter writer, Terminal terminal) {
    writer.input.skippedFiles().lines().forEach(terminal::note);
    terminal.result(
        json.set("skippedFiles", writer.input.skippedFiles().json()),
        writer.skippedRows() == 0
            ? summary
            : summary + " Skipped " + Terminal.count(writer.skippedRows(), "invalid row") + ".");
  }

  private static void noteKeptRows(Map<String, Long> rowsByFault, Terminal terminal) {
    rowsByFault.forEach((fault, count) ->
        terminal.note(
            "elanus: %s; kept its %s, which --exclude would remove"
                .formatted(Terminal.cell(fault, 500), Terminal.count(count, "earlier row"))));
  }

  /// Returns the definition of the target if the rows go to one that `exists`, and otherwise that
  /// of the export or an inferred one.
  private static CollectionDefinition define(
      Invocation invocation,
      RemoteCollection target,
      SchemaOptions options,
      Input input,
      @Nullable Replacement replacement,
      boolean exists) {
    CollectionDefinition exported = input.exportedCollection();
    CollectionDefinition given = exists ? target.describe() : exported;
    ServerModels models =
        new ServerModels(target.client(), invocation.terminal(), invocation.has("dry-run"));
    if (invocation.has("sync") && exported != null) {
      throw new UsageException("--sync does not apply to an export; use --append or --replace");
    }
    if (given == null) {
      CollectionSchema old = replacement == null ? null : replacement.old().schema();
      return options.infer(input, target.name(), old, models);
    }
    if (invocation.has("sync")) {
      options.checkMatches(given);
      if (input.passageColumn() != null && given.schema().field("page") == null) {
        invocation
            .terminal()
            .note("the collection has no field for page numbers; --replace adds it");
      }
      return withChecksums(invocation, target, given, input, options.typedColumns());
    }
    if (!options.hasOnly(exists ? "type" : "model")) {
      throw new UsageException(
          "the schema is that of the %s collection, so options cannot change it"
              .formatted(exists ? "existing" : "exported"));
    }
    if (!exists) {
      models.checkConsent(given.schema(), invocation.options("model"), invocation.has("yes"));
      models.installFor(given.schema());
      return given;
    }
    options.checkMatches(given);
    if (exported != null) {
      ServerModels.checkSameWeights(exported.schema(), given.schema());
    }
    return given;
  }

  /// Adds the field for checksums to a collection that is synchronized for the first time.
  private static CollectionDefinition withChecksums(
      Invocation invocation,
      RemoteCollection target,
      CollectionDefinition definition,
      Input input,
      Set<String> typedColumns) {
    if (definition.schema().primaryKey().isAutoId()) {
      throw new CommandException(
          "collection %s generates its keys, so its rows cannot be matched; add --replace once to create it again"
              .formatted(target));
    }
    if (DerivedFields.checksumOf(definition.schema()) != null) {
      return definition;
    }
    if (invocation.has("dry-run")) {
      throw new CommandException(
          "collection %s has not been synchronized yet, so no row would be removed; to check the rows, use --append --dry-run"
              .formatted(target));
    }
    // The wrong input must not change the schema.
    new RowWriter(invocation, input, definition, typedColumns, /* replaces= */ false)
        .check(/* isExisting= */ true);
    FieldSchema field = DerivedFields.checksumField(DerivedFields.CHECKSUM_NAME);
    invocation
        .terminal()
        .note("adding the field " + field.name() + "; rows that the input does not have are kept");
    ObjectNode request = target.request();
    request
        .putObject("schema")
        .put("fieldName", field.name())
        .put("dataType", field.type().wireName())
        .put("nullable", true)
        .put("description", field.description());
    target.client().rest("collections/fields/add", request);
    return target.describe();
  }

  private static String report(Synchronizer.Result result, String verdict, ObjectNode json) {
    json.put("written", result.written())
        .put("embedded", result.embedded())
        .put("removed", result.removed());
    return "%s with %s: %s written, %s embedded, %s removed."
        .formatted(
            verdict,
            Terminal.count(result.rows(), "row"),
            Terminal.number(result.written()),
            Terminal.number(result.embedded()),
            Terminal.number(result.removed()));
  }

  private static void checkTarget(Invocation invocation, RemoteCollection target, Input input) {
    invocation.checkExclusive("append", "replace");
    invocation.checkExclusive("append", "sync");
    if (invocation.has("yes")
        && !invocation.has("sync")
        && !invocation.has("replace")
        && !input.isExport()) {
      throw new UsageException("--yes needs --sync, --replace or an export");
    }
    if (!invocation.has("replace")
        && !invocation.has("sync")
        && target.exists() != invocation.has("append")) {
      throw new CommandException(
          invocation.has("append")
              ? "collection " + target + " does not exist; omit --append to create it"
              : "collection "
                  + target
                  + " exists already; choose another name, or add --sync, --append or --replace");
    }
    if (invocation.has("replace") && target.exists()) {
      String name = target.describe().description().getSchema().getName();
      if (!name.equals(target.name())) {
        throw new CommandException(
            target + " is an alias; name its collection " + name + ", which keeps its aliases");
      }
    }
  }

  private static ReadOptions readOptions(Invocation invocation) {
    String delimiter =
        option(
            invocation, "delimiter", "tab|[\\x01-\\uffff&&[^\"\\r\\n]]", "one character, or tab");
    String name = invocation.option("encoding");
    Charset encoding = name == null ? null : Charset.forName(name, /* fallback= */ null);
    if (name != null && encoding == null) {
      throw new UsageException("--encoding needs a name such as UTF-8, windows-1252 or GB18030");
    }
    String decimal = option(invocation, "decimal", "point|comma", "point or comma");
    return new ReadOptions(
        delimiter == null ? null : delimiter.replace("tab", "\t").charAt(0),
        yesOrNo(invocation, "quotes"),
        yesOrNo(invocation, "header"),
        encoding,
        count(invocation, "skip-lines"),
        count(invocation, "skip-footer"),
        decimal == null ? null : DecimalMark.valueOf(decimal.toUpperCase(Locale.ROOT)),
        invocation.has("fill-short-rows"));
  }

  private static @Nullable Integer count(Invocation invocation, String name) {
    String value = option(invocation, name, "\\d{1,9}", "a number of lines");
    return value == null ? null : Integer.valueOf(value);
  }

  private static @Nullable Boolean yesOrNo(Invocation invocation, String name) {
    String value = option(invocation, name, "yes|no", "yes or no");
    return value == null ? null : value.equals("yes");
  }

  private static @Nullable String option(
      Invocation invocation, String name, String regex, String expected) {
    String value = invocation.option(name);
    if (value != null && !value.matches(regex)) {
      throw new UsageException("--" + name + " needs " + expected);
    }
    return value;
  }

  /// Creates the loaded collection with the rows of `writer`, or empty if that is null.
  private static long create(
      Invocation invocation,
      RemoteCollection target,
      CollectionDefinition definition,
      SelectionOptions selection,
      @Nullable RowWriter writer,
      @Nullable Replacement replacement) {
    Terminal terminal = invocation.terminal();
    RemoteCollection staging = newStaging(target, terminal);
    Map<String, String> temporary =
        new TreeMap<>(replacement == null ? Map.of() : replacement.placeholders());
    if (writer != null && writer.input.isExport()) {
      temporary.putAll(definition.copyProperties());
    }
    // The quotas are meant for the clients of the collection, and would stop the import.
    Set<String> quotas = definition.quotaKeys();
    invocation.onAbort(() -> discard(staging, terminal, "nothing was imported"));
    Map<String, String> properties = new TreeMap<>(temporary);
    properties.putAll(selection.properties());
    staging.create(definition.withoutProperties(quotas), properties);
    invocation.onAbort(() ->
        discard(
            staging,
            terminal,
            "nothing was imported, because a later import of " + target + " has taken over"));
    staging.createParts(definition, terminal::note);
    List<String> groups = replacement == null ? List.of() : replacement.replicaGroups();
    if (definition.readsOnInsert() && !temporary.containsKey(WritePolicy.ON_CONFLICT)) {
      staging.load(terminal, groups);
    }
    long rows = writer == null ? 0 : writer.insert(staging);
    staging.resetProperties(temporary.keySet(), definition);
    staging.load(terminal, groups);
    long stored = staging.count("");
    // Rows with a time to live may have expired already.
    if (stored > rows || (stored < rows && !definition.hasTimeToLive())) {
      throw new CommandException("the server has %d rows instead of %d".formatted(stored, rows));
    }
    staging.resetProperties(quotas, definition);
    if (writer != null && replacement != null) {
      checkHasMostRows(invocation, target, rows, writer.skippedRows());
      Synchronizer.checkReplaceable(target, writer.input, terminal);
      replacement.checkUnchanged(target);
    }
    // The server may apply the request although its response is lost.
    invocation.onAbort(
        () -> discard(staging, terminal, "the import may have completed; check " + target));
    if (replacement != null) {
      target
          .client()
          .rest("collections/replace", target.request().put("successorName", staging.name()));
    } else {
      target
          .client()
          .rest("collections/rename", staging.request().put("newCollectionName", target.name()));
    }
    invocation.onAbort(null);
    return rows;
  }

  /// Returns an unused name for a staging collection, and drops those of earlier imports.
  private static RemoteCollection newStaging(RemoteCollection target, Terminal terminal) {
    String prefix =
        target.name().substring(0, Math.min(target.name().length(), MAX_STAGING_PREFIX))
            + STAGING_INFIX;
    for (String name : CollectionsCommand.names(target.client(), target.database())) {
      if (name.matches(Pattern.quote(prefix) + "\\p{XDigit}{8}")) {
        terminal.note("dropping " + name + ", which an unfinished import has left");
        target.sibling(name).erase();
      }
    }
    return target.sibling(prefix + HexFormat.of().toHexDigits(new SecureRandom().nextInt()));
  }

  private static void checkHasMostRows(
      Invocation invocation, RemoteCollection target, long rows, long skipped) {
    if ((rows == 0 || rows < skipped) && !invocation.has("yes")) {
      throw new CommandException(
          "the input has %s and %s; to replace %s anyway, add --yes"
              .formatted(
                  Terminal.count(rows, "valid row"),
                  Terminal.count(skipped, "invalid row"),
                  target));
    }
  }

  /// Erases `staging`, or prints `noteIfGone` if it does not exist.
  private static void discard(RemoteCollection staging, Terminal terminal, String noteIfGone) {
    try {
      terminal.note(staging.erase() ? "nothing was imported" : noteIfGone);
    } catch (CommandException e) {
      terminal.note(
          "the incomplete collection "
              + staging
              + " could not be dropped; the next import does that");
    }
  }
}
