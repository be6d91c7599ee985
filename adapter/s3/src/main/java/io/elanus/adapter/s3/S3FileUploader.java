package io.elanus.adapter.s3;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.utils.Md5Utils;

/// Uploads a local file with a single PutObject request or, if it is large, as a multipart upload.
///
/// Thread-safe.
final class S3FileUploader {
  private static final Logger log = LoggerFactory.getLogger(S3FileUploader.class);
  private static final int PART_BYTES = 32 << 20;

  /// Parts grow beyond their default size to stay near this count, below S3's limit of 10,000.
  private static final int MAX_PARTS = 9_000;

  private final S3Client client;
  private final String bucket;

  S3FileUploader(S3Client client, String bucket) {
    this.client = client;
    this.bucket = bucket;
  }

  /// Uploads `file`. On failure, aborts any multipart upload and throws an [SdkException].
  void upload(String key, Path file) throws IOException {
    long size = Files.size(file);
    if (size <= PART_BYTES) {
      String md5 = Md5Utils.md5AsBase64(file.toFile());
      client.putObject(
          request -> request.bucket(bucket).key(key).contentMD5(md5), RequestBody.fromFile(file));
    } else {
      uploadParts(key, file, size);
    }
  }

  private void uploadParts(String key, Path file, long size) throws IOException {
    String uploadId =
        client.createMultipartUpload(request -> request.bucket(bucket).key(key)).uploadId();
    try (FileChannel in = FileChannel.open(file)) {
      int partBytes = Math.toIntExact(Math.max(PART_BYTES, size / MAX_PARTS));
      List<CompletedPart> parts = new ArrayList<>();
      for (long offset = 0; offset < size; offset += partBytes) {
        int number = parts.size() + 1;
        ByteBuffer part = read(in, offset, (int) Math.min(partBytes, size - offset));
        String tag =
            client
                .uploadPart(
                    request ->
                        request
                            .bucket(bucket)
                            .key(key)
                            .uploadId(uploadId)
                            .partNumber(number)
                            .contentMD5(md5(part)),
                    RequestBody.fromRemainingByteBuffer(part))
                .eTag();
        parts.add(CompletedPart.builder().partNumber(number).eTag(tag).build());
      }
      client.completeMultipartUpload(request ->
          request
              .bucket(bucket)
              .key(key)
              .uploadId(uploadId)
              .multipartUpload(completed -> completed.parts(parts)));
    } catch (SdkException | IOException e) {
      abort(key, uploadId);
      throw e;
    }
  }

  /// Returns the `Content-MD5` of the remaining bytes of `content`, whose position is unchanged.
  static String md5(ByteBuffer content) {
    try {
      MessageDigest digest = MessageDigest.getInstance("MD5");
      digest.update(content.duplicate());
      return Base64.getEncoder().encodeToString(digest.digest());
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("the JVM does not support MD5", e);
    }
  }

  private static ByteBuffer read(FileChannel in, long offset, int length) throws IOException {
    ByteBuffer part = ByteBuffer.allocate(length);
    int count = 0;
    while (part.hasRemaining() && count >= 0) {
      count = in.read(part, offset + part.position());
    }
    return part.flip();
  }

  private void abort(String key, String uploadId) {
    try {
      client.abortMultipartUpload(request -> request.bucket(bucket).key(key).uploadId(uploadId));
    } catch (SdkException e) {
      log.atWarn().addKeyValue("key", key).setCause(e).log("failed to abort a multipart upload");
    }
  }
}
