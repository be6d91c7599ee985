package io.elanus.cli.source;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// The user's choice of files, rows and columns.
///
/// @param includes patterns as in `.gitignore`, of which a file must match one unless there is none
/// @param excludes patterns that a file must not match
/// @param asDocuments whether the files are documents or tables; null to decide by their types
/// @param rows the key or JSON Pointer of the rows in a JSON file, or `none` for one row per
///   object; null to detect it
/// @param nulls the strings that stand for null in any column
/// @param requiresNulls whether to reject an input to which these do not apply
/// @param omitted the columns to leave out
/// @param expected those of them that the input must have, because their names may be misspelled
/// @param allowsSecrets whether private keys and well-known files with credentials are read too
public record Selection(
    List<String> includes,
    List<String> excludes,
    boolean honorsGitignore,
    @Nullable Boolean asDocuments,
    @Nullable String rows,
    List<String> nulls,
    boolean requiresNulls,
    List<String> omitted,
    List<String> expected,
    boolean allowsSecrets) {}
