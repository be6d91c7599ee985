package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.node.JsonNodeFactory;

class SecretsTest {
  @Test
  void recognizesWellKnownNames() {
    assertThat(
            List.of(
                "prod.env",
                ".env.production.local",
                "terraform.tfstate.backup",
                "a.auto.tfvars.json",
                "ann_accessKeys.csv",
                "secrets.yaml.gz",
                "client_secret_12.json",
                "_netrc",
                "root-password",
                "cluster-secret",
                "s3-secret-key",
                "id_ed25519",
                "app.env.qa",
                "prod.env.1",
                "secrets.prod.yaml",
                "prod-secrets.yaml",
                "credentials (1).csv",
                "aws_credentials",
                "kubeconfig-prod"))
        .allMatch(name -> Secrets.isSecretFile(Path.of(name)));
  }

  @Test
  void recognizesKeysInSeveralFormats() {
    String body = "A".repeat(64);
    String pem = "-----BEGIN EC PRIVATE KEY-----\n" + body;
    String indent = "\n" + " ".repeat(24);

    assertThat(
            List.of(
                pem,
                Base64.getEncoder().encodeToString(pem.getBytes(StandardCharsets.US_ASCII)),
                String.join(
                    indent,
                    "-----BEGIN RSA PRIVATE KEY-----",
                    "Proc-Type: 4,ENCRYPTED",
                    "DEK-Info: AES-128-CBC," + "0".repeat(32),
                    "",
                    body),
                "---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----\n" + body,
                "Private-Lines: 14\n" + body,
                "AGE-SECRET-KEY-1" + body))
        .allMatch(key -> Secrets.containsKey("key: " + key));
    assertThat(
            Secrets.containsKey(
                JsonNodeFactory.instance.binaryNode(pem.getBytes(StandardCharsets.US_ASCII))))
        .isTrue();
    assertThat(Secrets.containsKey("It starts with -----BEGIN PRIVATE KEY-----.")).isFalse();
  }

  @Test
  void acceptsTemplatesSourceCodeAndProse() {
    assertThat(
            List.of(
                ".env.example",
                "env.py",
                "Credentials.java",
                "secrets.rst",
                "trade_secrets.json",
                "external-secrets.yaml",
                "how-to-rotate-credentials.txt",
                "id_rsa.pub",
                "main.tf"))
        .noneMatch(name -> Secrets.isSecretFile(Path.of(name)));
  }

  @Test
  void recognizesCredentialsButNotTheirPlaceholders() {
    Path yaml = Path.of("elanus.yaml");

    assertThat(
            List.of(
                "main: {apikey: \"abc\"}",
                "common.security.defaultRootPassword: hunter",
                "  secret: 0f3a",
                "key = 'AKIA" + "B".repeat(16) + "'"))
        .allMatch(text -> Secrets.containsCredential(yaml, text));
    assertThat(
            List.of(
                "main: {apikey: \"YOUR_API_KEY\"}",
                "rootPassword: \"\"",
                "apikey: ${KEY}",
                "password: Passwort",
                "existingSecret: s3",
                "security:\n  - api_key: []",
                "AKIAIOSFODNN7EXAMPLE"))
        .noneMatch(text -> Secrets.containsCredential(yaml, text));
  }
}
