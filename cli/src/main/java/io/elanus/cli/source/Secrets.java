package io.elanus.cli.source;

import java.io.IOException;
import java.nio.file.Path;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;

/// Recognizes private keys, and the names of files in which well-known programs keep credentials.
final class Secrets {
  /// Exceeds the length of a match of [#containsKey], so text can be searched in pieces that
  /// overlap by this many characters.
  static final int OVERLAP_CHARS = 1024;

  private static final Pattern FILE_NAME =
      Pattern.compile(
          """
          (?ix)
          ( .*\\.env(\\.(local|dev|development|test|staging|prod|production))* | \\.envrc
          | .*\\.(tfstate|tfvars)(\\.json|\\.[0-9]+)?
          | (.*[-_.])?(credentials|accesskeys)\\.(csv|json|ya?ml|toml|ini|xml) | credentials
          | (.*\\.)?secrets?\\.(json|ya?ml|toml|ini|properties) | client_secrets?(_.*)?\\.json
          | [._]?(netrc|pgpass|npmrc|pypirc|htpasswd|git-credentials|dockercfg|s3cfg|vault-token)
          | (.*\\.)?kubeconfig(\\.ya?ml)? | wp-config\\.php | master\\.key | id_(rsa|dsa|ecdsa|ed25519)
          | .*\\.(p12|pfx|jks|keystore|keytab|kdbx|ppk) )
          (\\.(bak|backup|old|orig|gz|zst)|~)*
          """);

  private static final Pattern KEY_FILE =
      Pattern.compile(
          "(?m)\\APuTTY-User-Key-File|(^|\"private_key\": ?\")-----BEGIN [A-Z ]{0,20}PRIVATE KEY");

  /// The body of a PGP key may follow several lines of comments.
  private static final Pattern EMBEDDED_KEY =
      Pattern.compile("(?s)PRIVATE KEY(-----.{1,120}?| BLOCK-----.{1,900}?)[A-Za-z0-9+/]{60}");

  /// The text that was extracted from a document contains a private key.
  static final class PrivateKeyException extends IOException {
    private static final long serialVersionUID = 1L;
  }

  private Secrets() {}

  static boolean isSecretFile(Path file) {
    return FILE_NAME.matcher(String.valueOf(file.getFileName())).matches();
  }

  /// Returns whether the beginning of a file has the header of a key.
  static boolean hasKeyHeader(String start) {
    return KEY_FILE.matcher(start).find();
  }

  /// Returns whether `text` has a key anywhere, as opposed to a mention of its header.
  static boolean containsKey(String text) {
    return text.contains("PRIVATE KEY") && EMBEDDED_KEY.matcher(text).find();
  }

  static boolean containsKey(JsonNode value) {
    if (value.isString()) {
      return containsKey(value.stringValue());
    }
    for (JsonNode child : value) {
      if (containsKey(child)) {
        return true;
      }
    }
    return false;
  }
}
