/// Loads and caches file resources, the word lists and dictionaries that users supply to analyzers.
///
/// The entry point is [FileResourceCache]. Files are content-addressed, so entries never become
/// stale.
@NullMarked
package io.elanus.engine.text.file;

import org.jspecify.annotations.NullMarked;
