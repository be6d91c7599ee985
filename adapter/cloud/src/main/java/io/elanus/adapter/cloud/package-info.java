/// Implements [io.elanus.engine.storage.remote.Bucket] on Azure Blob Storage ([AzureBucket]) and
/// Google Cloud Storage ([GoogleBucket]). This package and its libraries are the `cloud` extra.
///
/// Invariants: only [Requests] repeats a request, and no other package depends on these libraries.
@NullMarked
package io.elanus.adapter.cloud;

import org.jspecify.annotations.NullMarked;
