package io.elanus.cli.source;

import io.elanus.common.ingest.NumberArray;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/// Recognizes private keys, credentials, and the names of files in which well-known programs keep
/// them.
final class Secrets {
  /// Exceeds the length of a match of [#containsKey], so text can be searched in pieces that
  /// overlap by this many characters.
  static final int OVERLAP_CHARS = 1024;

  private static final Pattern FILE_NAME =
      Pattern.compile(
          """
          (?ix)
          ( .*\\.env(\\.(STAGE|[0-9]+|txt))* | \\.envrc
          | .*\\.(tfstate|tfvars)(\\.json|\\.[0-9]+)?
          | (.*[-_.])?(credentials|accesskeys)([-_.]STAGE|\\ \\([0-9]+\\))?\\.(csv|json|ya?ml|toml|ini|xml)
          | (aws[-_])?credentials(\\.txt)?
          | (.*\\.)?secrets?([-_.]STAGE)?\\.json | client_secrets?(_.*)?\\.json
          | (.*\\.|(STAGE|db)[-_])?secrets?([-_.]STAGE)?\\.(ya?ml|toml|ini|properties)
          | [._]?(netrc|pgpass|npmrc|pypirc|htpasswd|git-credentials|dockercfg|s3cfg|vault-token)
          | (.*\\.)?kubeconfig([-_.]STAGE)?(\\.ya?ml)? | admin\\.conf | wp-config\\.php | master\\.key
          | (root-password|cluster-secret|s3-(access|secret)-key)(\\.txt)?
          | id_(rsa|dsa|ecdsa|ed25519) | .*\\.(p12|pfx|jks|keystore|keytab|kdbx|ppk) )
          (\\.(bak|backup|old|orig|gz|zst)|~)*
          """
              .replace("STAGE", "(local|dev|development|test|qa|staging|prod|production)"));

  private static final Pattern KEY_FILE =
      Pattern.compile(
          "(?m)\\APuTTY-User-Key-File|(^|\"private_key\": ?\")-----BEGIN [A-Z ]{0,20}PRIVATE KEY");

  /// Matches a key in PEM, PGP, SSH2, PuTTY or age format. Its body may follow indented headers or
  /// several lines of comments.
  private static final Pattern EMBEDDED_KEY =
      Pattern.compile(
          """
          (?sx)
            ( PRIVATE\\ KEY(-----|\\ ----)(.{1,120}? | \\s{1,60}(Proc-Type|Comment):.{1,400}?)
            | PRIVATE\\ KEY\\ BLOCK-----.{1,900}? | Private-Lines:.{1,60}? ) [A-Za-z0-9+/]{60}
          | AGE-SECRET-KEY-1[0-9A-Z]{58}
          """);

  /// A secret in the YAML of a server or its Helm chart, but not a reference such as `${KEY}`.
  /// Other files use the plain names for labels, which have no digits, and OpenAPI for lists.
  private static final Pattern SECRET_SETTING =
      Pattern.compile(
          """
          (?imx) (^|[\\s{,."'])
          ( ( api_?key | (default)?RootPassword | clusterSecret | secretAccessKey | s3SecretKey
            | (sasl|tlsKey)Password ) ["']? :\\ ++ ["']?+
          | (secret|password) ["']? :\\ ++ ["']?+ (?=\\S{0,64}\\d) )
          (?! YOUR_ | (null|true|false)\\b ) [^\\s"'$<\\#…{\\[]
          """);

  /// The keys of AWS and of OpenAI. Those in the manuals of AWS end with `EXAMPLE`.
  private static final Pattern ACCESS_KEY =
      Pattern.compile("\\b(AKIA(?![A-Z0-9]{9}EXAMPLE)[A-Z2-7]{16}\\b|sk-proj-[\\w-]{40})");

  /// The text that each match of [#EMBEDDED_KEY] contains, which is much faster to search for.
  private static final List<String> MARKERS =
      List.of("PRIVATE KEY", "Private-Lines:", "AGE-SECRET-KEY-1");

  /// The beginnings of PEM keys in Base64, as Kubernetes stores them. The last group of four
  /// characters is omitted, because it depends on what follows.
  private static final List<String> ENCODED_HEADERS =
      Stream.of("", "RSA ", "EC ", "DSA ", "OPENSSH ", "ENCRYPTED ")
          .map(type ->
              ("-----BEGIN " + type + "PRIVATE KEY-----").getBytes(StandardCharsets.US_ASCII))
          .map(Base64.getEncoder()::encodeToString)
          .map(encoded -> encoded.substring(0, encoded.length() - 4))
          .toList();

  private static final Pattern HEADER_LINE =
      Pattern.compile("-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----\\s{0,8}$");
  private static final Pattern FIRST_BODY_LINE =
      Pattern.compile("\\s*+([A-Za-z0-9+/]{60,}+|Proc-Type:.*+)\\s*+");
  private static final Pattern BODY_LINE =
      Pattern.compile("\\s*+([A-Za-z0-9+/=]++|DEK-Info:.*+)\\s*+");

  /// The part of a key that a row of a CSV file is. Without quotes, each line of a key is a row.
  enum KeyLine {
    NONE,
    HEADER,
    BODY,
    END;

    /// Returns what `row` is if it follows this.
    KeyLine next(JsonNode row) {
      if (row.valueStream().map(value -> value.asString("")).anyMatch(KeyLine::endsWithHeader)) {
        return HEADER;
      } else if (this == NONE || this == END) {
        return NONE;
      }
      String first = row.valueStream().findFirst().map(value -> value.asString("")).orElse("");
      if (first.strip().startsWith("-----END ")) {
        return END;
      }
      return (this == HEADER ? FIRST_BODY_LINE : BODY_LINE).matcher(first).matches() ? BODY : NONE;
    }

    private static boolean endsWithHeader(String text) {
      return text.contains("PRIVATE KEY-----") && HEADER_LINE.matcher(text).find();
    }
  }

  /// A file is not read, because of its name or because it contains a private key.
  static final class SecretException extends IOException {
    private static final long serialVersionUID = 1L;

    /// [SkippedFiles#SECRET_FILE] or [SkippedFiles#PRIVATE_KEY].
    final String reason;

    SecretException(String reason) {
      super(
          reason.equals(SkippedFiles.PRIVATE_KEY)
              ? "it contains a private key or a credential; --allow-secrets imports it"
              : "files of this name hold credentials; --allow-secrets imports it");
      this.reason = reason;
    }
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
    return (MARKERS.stream().anyMatch(text::contains) && EMBEDDED_KEY.matcher(text).find())
        || (text.contains("LS0tLS1CRUdJTi") && ENCODED_HEADERS.stream().anyMatch(text::contains));
  }

  /// Returns whether `text`, which is a part of the document `file`, has a password or an API key.
  static boolean containsCredential(Path file, String text) {
    return ((text.contains("AKIA") || text.contains("sk-proj-")) && ACCESS_KEY.matcher(text).find())
        || (Format.extension(file).matches("ya?ml") && SECRET_SETTING.matcher(text).find());
  }

  static boolean containsKey(JsonNode value) {
    if (value.isString()) {
      return containsKey(value.stringValue());
    } else if (value.isBinary()) {
      return containsKey(new String(value.binaryValue(), StandardCharsets.ISO_8859_1));
    }
    // Runs for each component of a vector, so it allocates nothing for a number.
    if (value.isContainer() && !(value instanceof NumberArray)) {
      for (JsonNode element : value) {
        if (containsKey(element)) {
          return true;
        }
      }
    }
    return false;
  }
}
