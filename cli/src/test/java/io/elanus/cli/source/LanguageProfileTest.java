package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests which texts are taken for English.
class LanguageProfileTest {
  private static boolean isEnglish(String... texts) {
    LanguageProfile profile = new LanguageProfile();
    for (String text : texts) {
      profile.add(text);
    }
    return profile.isEnglish();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "kite",
        "count: 3, year: 2025",
        "5 μm",
        "José Müller, São Paulo",
        "Ludwig van Beethoven, Rio de Janeiro, Los Angeles, Smith et al.",
        "Los Angeles",
        "Los Angeles is a city on the coast.",
        "Old stars die in the end.",
        "A naïve guest of the café in 東京 paid for it.",
        "The angle α is the sum of β and γ.",
        "con = sqlite3.connect(path)\nim = Image.open(path)",
        "import os\nfor el in se.items():\n    die(el.le, /usr/es/ist)"
      })
  void takesForEnglish(String text) {
    assertThat(isEnglish(text)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Der Server wird jede Nacht neu gestartet.",
        "Kleid für Damen",
        "Der Hund bellt den Postboten an.",
        "Amsterdam is de hoofdstad van Nederland.",
        "La pompe de la cave fait du bruit.",
        "La pompa si trova in cantina.",
        "Le serveur redémarre chaque nuit.",
        "El servidor se reinicia todas las noches.",
        "Il server viene riavviato ogni notte.",
        "O servidor não reinicia à noite.",
        "De server wordt elke nacht herstart.",
        "Serwer jest restartowany co noc.",
        "Sunucu her gece yeniden başlatılır.",
        "Máy chủ khởi động lại mỗi đêm.",
        "Nồi Cơm Điện Tử Cao Cấp",
        "No\u0302\u0300i Co\u031bm Đie\u0323\u0302n Tu\u031b\u0309",
        "Server dimulai ulang dengan skrip ini.",
        "Перезапустите nginx",
        "يعاد تشغيل الخادم",
        "วิธีทำไข่เจียว",
        "서버 재시작",
        "猫",
        "运行 sudo apt install python3 来安装"
      })
  void recognizesAnotherLanguage(String text) {
    assertThat(isEnglish(text)).isFalse();
  }

  @Test
  void countsAMinorityUnlessItIsRare() {
    String english = "The server is restarted every night. ";
    String german = "Der Server wird jede Nacht gestartet.";

    assertThat(isEnglish(english.repeat(5), german)).isFalse();
    assertThat(isEnglish(english.repeat(20), german)).isTrue();
  }
}
