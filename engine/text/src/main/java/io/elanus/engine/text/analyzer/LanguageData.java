package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;

/// Checks for the dictionaries and language profiles, which are a separate artifact for
/// applications that embed the server.
///
/// Thread-safe.
final class LanguageData {
  private static final boolean IS_PRESENT = isPresent();

  private LanguageData() {}

  /// Throws PARAMETER_INVALID, naming `feature` and the artifact to add, if the data is missing.
  static void require(String feature) {
    if (!IS_PRESENT) {
      throw DbException.invalid(
          feature
              + " requires the dependency io.elanus:elanus-languages, or the languages extra of the wheel or of elanus-runtime");
    }
  }

  /// One class stands for the whole artifact. Shading relocates this name, so the application's own
  /// ICU does not match.
  private static boolean isPresent() {
    try {
      Class.forName(
          "com.ibm.icu.text.BreakIterator",
          /* initialize= */ false,
          LanguageData.class.getClassLoader());
      return true;
    } catch (ClassNotFoundException e) {
      return false;
    }
  }
}
