package io.elanus.server.management;

/// The shared layout of the management pages, which use no scripts or external resources.
///
/// Thread-safe: stateless.
final class Html {
  private static final String HEAD =
      """
      <!doctype html>
      <html lang="en">
      <head>
      <meta charset="utf-8">
      <meta name="viewport" content="width=device-width, initial-scale=1">
      <style>
      body { font: 15px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 68rem; padding: 0 1rem;
             color: #1b2430; background: #fbfbf9; }
      h1 { font-size: 1.4rem; } h2 { font-size: 1.05rem; margin-top: 2rem; }
      div { overflow-x: auto; }
      table { border-collapse: collapse; width: 100%; }
      th, td { text-align: left; padding: .25rem .75rem .25rem 0; border-bottom: 1px solid #e3e3dc;
               vertical-align: top; }
      th { font-weight: 500; color: #5a6472; } td.n { text-align: right; white-space: nowrap; }
      label { display: block; margin: .5rem 0; max-width: 40rem; }
      input { display: block; width: 100%; font: inherit; box-sizing: border-box; }
      .bar { background: #8fa8c8; height: .5rem; margin-top: .5rem; min-width: 2px; }
      @media (prefers-color-scheme: dark) { body { color: #e4e6ea; background: #16191d; }
        a { color: #8ab4f8; } th, td { border-color: #2b3037; } th { color: #9aa4b2; } }
      </style>
      """;

  private Html() {}

  /// Starts a page that reloads every `refreshSeconds`, or never if that is 0.
  static StringBuilder begin(String title, int refreshSeconds) {
    String refresh =
        refreshSeconds == 0
            ? ""
            : "<meta http-equiv=\"refresh\" content=\"" + refreshSeconds + "\">\n";
    String heading = escape(title);
    return new StringBuilder(HEAD)
        .append(refresh)
        .append("<title>")
        .append(heading)
        .append("</title>\n</head>\n<body>\n<h1>")
        .append(heading)
        .append("</h1>\n");
  }

  static String end(StringBuilder html) {
    return html.append("</body>\n</html>\n").toString();
  }

  static String escape(String text) {
    return text.replace("&", "&amp;")
        .replace("<", "&lt;")
        .replace(">", "&gt;")
        .replace("\"", "&quot;");
  }
}
