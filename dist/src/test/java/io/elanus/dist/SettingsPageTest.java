package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.config.SettingsPage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/// Checks that docs/reference/settings.md matches the configuration records.
class SettingsPageTest {
  @Test
  void pageShowsEveryKeyWithItsDefault() throws IOException {
    Path page = Path.of("..").toAbsolutePath().normalize().resolve("docs/reference/settings.md");

    assertThat(Files.readString(page))
        .as("regenerate the page: bin/elanus settings > docs/reference/settings.md")
        .isEqualTo(SettingsPage.render(UserSettings.declared(ServerKind.CLUSTER)));
  }

  @Test
  void frequentlyUsedSettingsHaveEntries() {
    String page = SettingsPage.render(UserSettings.declared(ServerKind.CLUSTER));

    assertThat(Pattern.compile("\\[(`.+?`)]").matcher(page).results())
        .isNotEmpty()
        .allSatisfy(link -> assertThat(page).contains("\n### " + link.group(1) + "\n"));
  }
}
