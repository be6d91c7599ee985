package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.server.config.StartupException;
import java.time.LocalDate;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SettingGuardsTest {
  private static final String FORCE = "elanus.storage.forceStart";

  private static Settings resolve(String value) throws StartupException {
    return SettingGuards.withDatedOverrides(
        Settings.of(Map.of(FORCE, value)), LocalDate.of(2027, 1, 31));
  }

  @Test
  void lastingOverrideAppliesOnlyOnItsDate() throws StartupException {
    assertThat(resolve("2027-01-31").get(FORCE)).isEqualTo("true");
    assertThat(resolve("2027-01-30").get(FORCE)).isEqualTo("false");
    assertThat(resolve("false").get(FORCE)).isEqualTo("false");
    assertThatThrownBy(() -> resolve("true")).hasMessageContaining("2027-01-31");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "common.authorizationEnabled",
        "common.security.authorisationEnabled",
        "common.security.authEnabled",
        "ELANUS_AUTHORIZATION_ENABLED"
      })
  void rejectsMisspelledAuthorizationUnlessItIsAlsoSet(String name) throws StartupException {
    String key = "common.security.authorizationEnabled";

    assertThatThrownBy(() -> SettingGuards.rejectMisspelledSecurity(Settings.EMPTY, Set.of(name)))
        .hasMessageContaining(key);
    SettingGuards.rejectMisspelledSecurity(Settings.of(Map.of(key, "true")), Set.of(name));
  }
}
