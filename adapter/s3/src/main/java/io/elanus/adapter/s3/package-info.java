/// Implements [io.elanus.engine.storage.object.ObjectStore] on S3 and compatible services.
///
/// [S3ObjectStore] is the entry point and [S3Config] holds its settings.
///
/// Invariants: all keys are under the configured root path, and no other package depends on the AWS
/// SDK.
@NullMarked
package io.elanus.adapter.s3;

import org.jspecify.annotations.NullMarked;
