package io.elanus.dist;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.SystemThreads;
import io.elanus.cli.terminal.Terminal;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.server.identity.MetadataRecovery;
import io.elanus.server.identity.StoreGuard;
import io.elanus.server.storage.StorageBackends;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;

/// Implements `elanus recover`, which restores the metadata of a stopped cluster from its bucket.
///
/// Confined to the main thread.
final class RecoverCommand {
  private static final String USAGE =
      """
      Usage: elanus recover [--yes] [--config FILE] [--set KEY=VALUE]...
      Restores the metadata of a cluster whose etcd is lost or outdated, from the checkpoint in its bucket.
      Every acknowledged write, DDL, user and grant is restored. The command shows its plan and asks
      before it changes anything. It refuses while the cluster is running, and can be repeated.

      Stop all processes, start an etcd, and give this command the settings of 'elanus node' or of a
      coordinator. Then start the cluster as usual. See docs/guides/recovery.md.

        --config FILE          The configuration file of the cluster.
        --set KEY=VALUE        Overrides one setting. Can be repeated.
        --yes                  Recovers without asking.\
      """;

  private RecoverCommand() {}

  /// Returns 0 if the metadata is up to date afterwards and no damage was found, and otherwise 1.
  static int run(List<String> args) throws StartupException {
    List<String> rest = args.stream().filter(arg -> !arg.equals("--yes")).toList();
    Optional<ServerOptions> options = ServerOptions.parse(ServerKind.NODE, "recover", rest);
    if (options.isEmpty()) {
      System.out.println(USAGE);
      return 0;
    }
    Logging.toConsole();
    Settings settings = UserSettings.merge(ServerKind.NODE, options.get()).settings();
    NodeSettings node = NodeSettings.bind(settings);
    ClusterStorage storage = ConfigBinder.bind(ClusterStorage.class, settings);
    Main.printMessage("connecting to " + storage.description());
    try (SystemThreads threads =
            new SystemThreads(
                "recover", (component, fault) -> Main.printMessage(component + ": " + fault));
        StorageBackends backends = storage.open(threads)) {
      StoreGuard.Stores stores =
          new StoreGuard.Stores(
              backends.meta(),
              backends.wal(),
              backends.objects(),
              /* standalone= */ false,
              backends.versionMarker());
      MetadataRecovery recovery = new MetadataRecovery(stores, node, threads, Main::printMessage);
      return recover(
              recovery, /* isConfirmed= */ rest.size() < args.size(), node.server().forceStart())
          ? 0
          : 1;
    } catch (CompletionException e) {
      throw new StartupException("cannot recover: " + Futures.unwrap(e).getMessage(), e);
    }
  }

  private static boolean recover(MetadataRecovery recovery, boolean isConfirmed, boolean isForced) {
    MetadataRecovery.Plan plan = recovery.plan().join().orElse(null);
    if (plan == null) {
      System.out.println(
          "The metadata in etcd is not older than the checkpoint, and nothing was changed. Start the cluster as usual.");
      return true;
    }
    System.out.printf(
        """
        A recovery has these consequences:
          Restores %s, %s with %s, %s and %s, last changed at about %s.
          Replaces the %s that etcd has under etcd.rootPath.
        """,
        Terminal.count(plan.databases(), "database"),
        Terminal.count(plan.collections(), "collection"),
        Terminal.count(plan.segments(), "flushed segment"),
        Terminal.count(plan.users(), "user"),
        Terminal.count(plan.roles(), "role"),
        plan.time().truncatedTo(ChronoUnit.SECONDS),
        Terminal.count(plan.replacedKeys(), "key"));
    System.out.println(
        plan.mismatch() == null
            ? "  The cluster replays its unflushed writes from the WAL. No acknowledged change is lost unless that is damaged."
            : "  WARNING: the cluster will not start on the restored metadata, because "
                + plan.mismatch()
                + ".");
    if (plan.mismatch() != null && !isForced) {
      System.out.println(
          "Nothing was changed. Check mq.type, kafka.brokerList and msgChannel.chanNamePrefix.cluster. If they are right, add --set elanus.storage.forceStart=true, and force the first start too; that loses data.");
      return false;
    }

    if (!isConfirmed && !(Main.isTerminal() && RepairCommand.isConfirmed("recover"))) {
      System.out.println("Nothing was changed. To recover, add --yes.");
      return false;
    }
    List<String> damage = recovery.apply(plan).join();
    if (!damage.isEmpty()) {
      System.out.println("Restored the metadata, but the WAL is damaged:");
      damage.forEach(problem -> System.out.println("  " + Terminal.printable(problem)));
      System.out.println(
          "Start the cluster as usual. Its unreadable writes are lost unless you bring them back; 'elanus repair' gives them up.");
      return false;
    }
    System.out.println(
        plan.mismatch() == null
            ? "Recovered. Start the cluster, and run 'elanus verify'."
            : "Restored the metadata. Now force one start, as docs/guides/recovery.md describes.");
    return true;
  }
}
