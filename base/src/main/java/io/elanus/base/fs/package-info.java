/// A minimal file system abstraction, injected so that tests can simulate disk faults.
///
/// [FileDirectory] and [FileHandle] are the interfaces; [LocalDirectory] uses the real disk.
/// [StoreHealth] detects that it is stalled or failing.
///
/// As in POSIX, file content is durable only after [FileHandle#force], and a file's creation or
/// deletion only after [FileDirectory#sync].
@NullMarked
package io.elanus.base.fs;

import org.jspecify.annotations.NullMarked;
