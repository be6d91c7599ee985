package io.elanus.role.coord.imports;

import io.elanus.role.coord.context.FencedStore;
import java.util.Locale;

/// Keys of import jobs in the metadata store.
///
/// Thread-safe: stateless.
final class ImportKeys {
  static final String JOBS = "import/job/";
  static final String FILES = "import/file/";
  static final String IN_FLIGHT = "import/begun/";
  static final String ENDS = "import/end/";

  private ImportKeys() {}

  static String job(long id) {
    return JOBS + FencedStore.idInKey(id);
  }

  static String end(long id) {
    return ENDS + FencedStore.idInKey(id);
  }

  /// The prefix of all files of a job.
  static String files(long id) {
    return FILES + FencedStore.idInKey(id) + "/";
  }

  static String file(long id, int index) {
    return files(id) + String.format(Locale.ROOT, "%05d", index);
  }

  /// The prefix of all files of a job that are under way.
  static String inFlight(long id) {
    return IN_FLIGHT + FencedStore.idInKey(id) + "/";
  }

  static String inFlight(long id, int index) {
    return inFlight(id) + String.format(Locale.ROOT, "%05d", index);
  }

  /// The job of any of these keys.
  static long jobOf(String key) {
    return Long.parseLong(key.split("/", 4)[2]);
  }
}
