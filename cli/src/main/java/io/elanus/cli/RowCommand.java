package io.elanus.cli;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// A command that reads or writes rows, and so takes a database and a principal. Its own options
/// are those that begin a line of its help, as `--limit N` or `--count` does.
public interface RowCommand extends Command {
  @Override
  default List<String> options() {
    // One space separates an option from its value, and several from its description.
    Stream<String> own =
        Pattern.compile("(?m)^  --([\\w-]+)( \\S)?")
            .matcher(help())
            .results()
            .map(option -> option.group(1) + (option.group(2) == null ? "" : "="));
    return Stream.concat(Stream.of("db=", "principal=", "skip-rls", "json"), own).toList();
  }
}
