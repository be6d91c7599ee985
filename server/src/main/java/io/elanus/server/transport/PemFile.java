package io.elanus.server.transport;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A file of certificates or of a private key, as the setting `setting` names it. What is wrong
/// with it is one line that names both.
///
/// Immutable.
record PemFile(String setting, String path, String text) {
  private static final List<String> KEY_TYPES = List.of("RSA", "EC", "EdDSA");
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN ([A-Z ]*)PRIVATE KEY-----([^-]*)-----END \\1PRIVATE KEY-----");

  /// What a key of PKCS #8 says before one of PKCS #1: version 0, algorithm RSA.
  private static final byte[] RSA_HEAD =
      HexFormat.of().parseHex("020100300d06092a864886f70d0101010500");

  static PemFile read(String setting, String path) throws IOException {
    PemFile unread = new PemFile(setting, path, "");
    try {
      return new PemFile(
          setting, path, Files.readString(Path.of(path), StandardCharsets.ISO_8859_1));
    } catch (NoSuchFileException | InvalidPathException e) {
      throw unread.error("does not exist", e);
    } catch (AccessDeniedException e) {
      throw unread.error("may not be read by this user", e);
    } catch (IOException e) {
      throw unread.error("can't be read", e);
    }
  }

  /// At least one.
  List<X509Certificate> certificates() throws IOException {
    try {
      List<X509Certificate> found =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(
                  new ByteArrayInputStream(text.getBytes(StandardCharsets.ISO_8859_1)))
              .stream()
              .map(X509Certificate.class::cast)
              .toList();
      if (!found.isEmpty()) {
        return found;
      }
    } catch (GeneralSecurityException e) {
      throw error("has no readable certificate", e);
    }
    throw error("has no certificate", null);
  }

  PrivateKey privateKey() throws IOException {
    Matcher found = KEY.matcher(text);
    if (!found.find()) {
      throw error("has no private key", null);
    }
    byte[] der;
    try {
      der = Base64.getMimeDecoder().decode(found.group(2));
    } catch (IllegalArgumentException e) {
      throw error("has a damaged private key", e);
    }
    return switch (found.group(1)) {
      case "" -> key(der);
      case "RSA " -> key(sequence(concat(RSA_HEAD, value(0x04, der))));
      default ->
          throw error(
              "has a private key of another form; convert it: openssl pkcs8 -topk8 -nocrypt", null);
    };
  }

  private PrivateKey key(byte[] pkcs8) throws IOException {
    @Nullable GeneralSecurityException last = null;
    for (String type : KEY_TYPES) {
      try {
        return KeyFactory.getInstance(type).generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      } catch (GeneralSecurityException e) {
        last = e;
      }
    }
    throw error("has a private key that is neither RSA, EC nor EdDSA, or is encrypted", last);
  }

  private static byte[] sequence(byte[] content) {
    return value(0x30, content);
  }

  /// An ASN.1 value of at most 64 KiB, with its length in the long form of two bytes.
  private static byte[] value(int tag, byte[] content) {
    byte[] head = {(byte) tag, (byte) 0x82, (byte) (content.length >> 8), (byte) content.length};
    return concat(head, content);
  }

  private static byte[] concat(byte[] first, byte[] second) {
    byte[] both = Arrays.copyOf(first, first.length + second.length);
    System.arraycopy(second, 0, both, first.length, second.length);
    return both;
  }

  /// Without the text, which may be a private key.
  @Override
  public String toString() {
    return setting + "=" + path;
  }

  IOException error(String problem, @Nullable Exception cause) {
    return new IOException("setting " + setting + ": " + path + " " + problem, cause);
  }
}
