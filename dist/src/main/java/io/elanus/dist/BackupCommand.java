package io.elanus.dist;

import io.elanus.dist.client.CollectionBackup;
import io.elanus.server.config.StartupException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;

/// Implements `elanus backup` and `elanus restore`, for either the data directory of a stopped
/// server or one collection of a running server.
///
/// Confined to the main thread.
final class BackupCommand {
  private static final String HELP =
      """
      Usage: elanus backup --to DIR [--data DIR]
             elanus restore --from DIR [--data DIR]
             elanus backup --collection [DATABASE.]NAME --to DIR [--uri HOST:PORT] [--login USER:PASSWORD]
             elanus restore --collection [DATABASE.]NAME --from DIR [--uri HOST:PORT] [--login USER:PASSWORD]
      Without --collection, backs up or restores the data directory of a stopped standalone server (default:
      ./elanus-data), with checksums. Both commands can be resumed, and a repeated backup copies only changed files.
      With --collection, connects to a running server (default: 127.0.0.1:19530). DIR is then a path in its object
      store, which is objects/ in a standalone data directory. A restore creates a new collection.\
      """;

  private BackupCommand() {}

  static int run(String command, List<String> args)
      throws UsageException, IOException, StartupException, InterruptedException {
    boolean isBackup = command.equals("backup");
    String directoryOption = isBackup ? "to" : "from";
    CommandLine line = parse(command, directoryOption, args);
    if (line.hasOption("help")) {
      System.out.println(HELP);
      return 0;
    }
    String directory = line.getOptionValue(directoryOption);
    if (directory == null || !line.getArgList().isEmpty()) {
      throw new UsageException(
          "needs --" + directoryOption + " DIR and no positional arguments", command);
    }
    if (line.hasOption("collection")) {
      Logging.toConsole();
      try (CollectionBackup backup =
          new CollectionBackup(
              line.getOptionValue("uri", "127.0.0.1:19530"),
              line.getOptionValue("login", ""),
              line.getOptionValue("collection"))) {
        Main.printMessage(
            isBackup ? backup.create(directory) : backup.restore(directory, Main::printMessage));
        return 0;
      }
    }
    Path data = Path.of(line.getOptionValue("data", "./elanus-data"));
    DataDirectoryBackup backup = new DataDirectoryBackup(Path.of(directory));
    Main.printMessage(isBackup ? backup.create(data) : backup.restore(data));
    return 0;
  }

  private static CommandLine parse(String command, String directoryOption, List<String> args)
      throws UsageException {
    Options options =
        new Options()
            .addOption(Option.builder().longOpt("data").hasArg().get())
            .addOption(Option.builder().longOpt(directoryOption).hasArg().get())
            .addOption(Option.builder().longOpt("collection").hasArg().get())
            .addOption(Option.builder().longOpt("uri").hasArg().get())
            .addOption(Option.builder().longOpt("login").hasArg().get())
            .addOption(Option.builder("h").longOpt("help").get());
    try {
      return new DefaultParser(/* allowPartialMatching= */ false)
          .parse(options, args.toArray(new String[0]));
    } catch (ParseException e) {
      throw new UsageException(String.valueOf(e.getMessage()), command);
    }
  }
}
