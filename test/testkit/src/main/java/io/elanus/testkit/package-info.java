/// Test support for all modules: deterministic threads, clocks and disks, and launchers for
/// external servers.
///
/// Start with [TestThreads], which runs a whole node on the test's thread, and [Seeds].
///
/// This module depends only on `base`, so that every other module can use it. The contract suites
/// and fault injectors of the storage and WAL interfaces are in the test jars of `engine/storage`
/// and `engine/log`.
@NullMarked
package io.elanus.testkit;

import org.jspecify.annotations.NullMarked;
