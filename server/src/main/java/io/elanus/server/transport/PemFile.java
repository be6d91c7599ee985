package io.elanus.server.transport;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;
import org.jspecify.annotations.Nullable;

/// The contents of a PEM file (RFC 7468) with certificates or a private key. Errors name the file
/// and the setting that refers to it.
record PemFile(String setting, String path, String text) {
  private static final Set<String> KEY_ALGORITHMS = Set.of("RSA", "EC", "EdDSA");
  private static final Pattern KEY_BLOCK =
      Pattern.compile("-----BEGIN ([A-Z ]*PRIVATE KEY)-----(.*?)-----END \\1-----", Pattern.DOTALL);

  static PemFile read(String setting, String path) throws IOException {
    PemFile unread = new PemFile(setting, path, "");
    try {
      return new PemFile(
          setting, path, Files.readString(Path.of(path), StandardCharsets.ISO_8859_1));
    } catch (NoSuchFileException | InvalidPathException e) {
      throw unread.error("does not exist", e);
    } catch (AccessDeniedException e) {
      throw unread.error("is not readable by this user", e);
    } catch (IOException e) {
      throw unread.error("can't be read", e);
    }
  }

  /// Returns the certificates in file order; there is at least one.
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

  /// Returns the earliest expiry in a chain, or the latest among authorities, whose bundles often
  /// keep expired ones.
  long expiryMs(boolean isAuthority) throws IOException {
    List<Long> times =
        certificates().stream()
            .map(each -> each.getNotAfter().toInstant().toEpochMilli())
            .sorted()
            .toList();
    return isAuthority ? times.getLast() : times.getFirst();
  }

  /// Returns the first private key, which may be in PKCS #8, PKCS #1 (RSA) or SEC 1 (EC) format.
  PrivateKey privateKey() throws IOException {
    // PEMParser alone would reject a byte order mark, indentation, missing line breaks, and
    // unrelated blocks such as DH parameters.
    Matcher block = KEY_BLOCK.matcher(text);
    if (!block.find()) {
      throw error("has no private key", null);
    }
    if (block.group(1).startsWith("ENCRYPTED") || block.group(2).contains("DEK-Info:")) {
      throw error("has an encrypted private key; decrypt it: openssl pkcs8 -topk8 -nocrypt", null);
    }
    PrivateKeyInfo parsed = parseKey(block.group(1), block.group(2));
    try {
      PrivateKey key = new JcaPEMKeyConverter().getPrivateKey(parsed);
      if (!KEY_ALGORITHMS.contains(key.getAlgorithm())) {
        throw new IOException("unsupported algorithm " + key.getAlgorithm());
      }
      return key;
    } catch (IOException e) {
      // Not PEMException: linking a class loads its exception types, so with the AOT cache, every
      // command would verify the signature of Bouncy Castle's jar before it starts.
      throw error("has an unsupported private key; expected RSA, EC or EdDSA", e);
    }
  }

  private PrivateKeyInfo parseKey(String label, String base64) throws IOException {
    try {
      String body = Base64.getEncoder().encodeToString(Base64.getMimeDecoder().decode(base64));
      String normalized =
          "-----BEGIN " + label + "-----\n" + body + "\n-----END " + label + "-----\n";
      try (PEMParser parser = new PEMParser(new StringReader(normalized))) {
        return switch (parser.readObject()) {
          case PrivateKeyInfo pkcs8 -> pkcs8;
          case PEMKeyPair pair -> pair.getPrivateKeyInfo();
          case null, default -> throw new IOException("no key in block " + label);
        };
      }
    } catch (IOException | IllegalArgumentException e) {
      throw error("has a corrupt private key", e);
    }
  }

  /// Omits the contents, which may be a private key.
  @Override
  public String toString() {
    return setting + "=" + path;
  }

  IOException error(String problem, @Nullable Exception cause) {
    return new IOException("setting " + setting + ": " + path + " " + problem, cause);
  }
}
