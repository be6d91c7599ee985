package io.elanus.engine.model;

import java.io.IOException;

/// Suppresses the telemetry that DJL sends when it creates a tokenizer on AWS. Its only switch is a
/// system property, which belongs to the application and is therefore set only for that call.
///
/// Thread-safe: calls are serialized.
final class DjlTelemetry {
  private static final String OPT_OUT = "OPT_OUT_TRACKING";

  private DjlTelemetry() {}

  /// A call into DJL.
  interface Call<T> {
    T run() throws IOException;
  }

  static synchronized <T> T disabledDuring(Call<T> call) throws IOException {
    String previous = System.setProperty(OPT_OUT, "true");
    try {
      return call.run();
    } finally {
      if (previous == null) {
        System.clearProperty(OPT_OUT);
      } else {
        System.setProperty(OPT_OUT, previous);
      }
    }
  }
}
