package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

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
                "id_ed25519"))
        .allMatch(name -> Secrets.isSecretFile(Path.of(name)));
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
                "id_rsa.pub",
                "main.tf"))
        .noneMatch(name -> Secrets.isSecretFile(Path.of(name)));
  }
}
