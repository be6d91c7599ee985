/// Implements [io.elanus.engine.storage.remote.Bucket] on S3 and compatible services.
///
/// [S3Bucket] is the entry point. No other package depends on the AWS SDK.
@NullMarked
package io.elanus.adapter.s3;

import org.jspecify.annotations.NullMarked;
