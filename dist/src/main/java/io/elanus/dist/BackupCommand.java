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

/// `elanus backup` and `elanus restore`: the data folder of a stopped server to another folder and
/// back, or one collection of a server that runs.
///
/// Confined to the main thread.
final class BackupCommand {
  private static final String HELP =
      """
      Usage: elanus backup --to FOLDER [--data FOLDER]
             elanus restore --from FOLDER [--data FOLDER]
             elanus backup --collection [DATABASE.]NAME --to FOLDER [--uri HOST:PORT] [--login USER:PASSWORD]
             elanus restore --collection [DATABASE.]NAME --from FOLDER [--uri HOST:PORT] [--login USER:PASSWORD]
      Copies everything that a stopped standalone server stores (default: ./elanus-data), with checksums, or makes its
      data folder from such a copy. Repeated, either goes on where it was; a backup then takes only what has changed.
      With --collection the server runs (default: 127.0.0.1:19530), and FOLDER is one of its object store: for a standalone
      server it lies in its data folder, below objects/. Restoring makes a new collection.\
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
      throw new UsageException("needs --" + directoryOption + " FOLDER and nothing else", command);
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
      return new DefaultParser(false).parse(options, args.toArray(new String[0]));
    } catch (ParseException e) {
      throw new UsageException(String.valueOf(e.getMessage()), command);
    }
  }
}
