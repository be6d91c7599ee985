"""Tests which files of a directory `elanus import` reads, and how."""
import gzip
import json
import os
import subprocess

from harness.documents import pdf, write_docx, write_pptx, write_xlsx


def write(directory, files):
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content if isinstance(content, bytes) else content.encode())


def sync(server, directory, name, *options):
    return server.json("import", directory, "--collection", name, "--sync", "--yes", "--model", "none", *options)


def paths(server, name):
    return {row["path"] for row in server.rows(name)}


def test_hits_name_the_page_or_line(server, tmp_path):
    cells = [{"source": "Swift"}, {"outputs": [{"source": "noise"}], "source": ["\n", "wren()"]}]
    key = "# -----BEGIN PRIVATE KEY-----\n# " + "A" * 64
    write(tmp_path, {"a.pdf": pdf("Kite", "", "Owl"), "b.ipynb": json.dumps({"cells": cells}), "Makefile": "\n# heron",
                     "c.html": "<script>\nnoise\n</script>\n<p>Cr<b>ow</b></p><p>&amp; rook</p>", "d.txt": "Stork".encode("utf-16"),
                     "e.png": b"\x89PNG\0\0", "f.json": '{"jay": 1}',
                     "h.yaml": "a: 1\n" * 2000 + key, "i.yaml": key.encode("utf-16")})
    write_docx(tmp_path / "g.docx", "Robin")
    assert sync(server, tmp_path, "birds")["skippedFiles"] == {"binary": {".png": 1}, "private key": {".yaml": 2}}
    rows = {row["text"]: row for row in server.rows("birds")}
    assert {text: row["page"] for text, row in rows.items() if row["page"]} == {"Kite": 1, "Owl": 3, "Swift": 1, "wren()": 2}
    assert {text: row["line"] for text, row in rows.items() if not row["page"]} == {
        "# heron": 2, "Crow\n\n& rook": 4, "Stork": 1, '{"jay": 1}': 1, "Robin": 1}
    output = server.run("search", "birds", "owl wren rook").stdout
    assert all(location in output for location in ("a.pdf, page 3", "b.ipynb, cell 2", "c.html:4"))


def test_passages_carry_the_headings_above_them(server, tmp_path):
    write(tmp_path, {"a.markdown": "# Birds\n\n## Kites\n\nThey hover.", "b.rst": "Birds\n=====\n\nOwls\n----\n\nThey hoot.",
                     "c.html": "<h1>Birds</h1>\n<h2>Small <b>wrens</b></h2>They sing.<pre># trill\n\ntrill()</pre>",
                     "d.py": "# Birds\nfly()"})
    sync(server, tmp_path, "sections")
    assert {(row["line"], row["heading"], row["text"]) for row in server.rows("sections")} == {
        (3, "Birds > Kites", "Birds > Kites\nThey hover."), (4, "Birds > Owls", "Birds > Owls\nThey hoot."),
        (2, "Birds > Small wrens", "Birds > Small wrens\nThey sing.\n\n# trill\ntrill()"), (1, "", "# Birds\nfly()")}
    assert server.run("search", "sections", "kite").stdout.count("Birds > Kites") == 1


def passages(server, name, path):
    return [(row["page"], row["heading"], row["text"].removeprefix(row["heading"] + "\n"))
            for row in sorted(server.rows(name), key=lambda row: (row["page"] or 0, row["line"])) if row["path"] == path]


def test_only_real_headings_are_headings(server, tmp_path):
    lines = ["---", "title: Pump", "---", "# pumpctl wipe", "Result", "======", "~~~", "Done"]
    plain = "\n".join(lines)
    outline = ["<< /First 102 0 R >>", "<< /Title (Care) /Dest [3 0 R /Fit] /First 103 0 R /Next 105 0 R >>",
               "<< /Title (Inlet filter) /A << /S /GoTo /D [3 0 R /Fit] >> /Next 104 0 R >>",
               "<< /Title (Not printed) /Dest [7 0 R /XYZ 0 697 0] /First 102 0 R >>",
               "<< /Title (Reboot) /Dest [9 0 R /Fit] /Next 106 0 R >>", "<< /Title (Damaged) /Dest 7 /Next 102 0 R >>"]
    tags = ["<< /Type /StructTreeRoot /K [102 0 R 103 0 R 104 0 R] >>",
            *(f"<< /Type /StructElem /S /{tag} /P 101 0 R /Pg {page} 0 R /K {mark} >>"
              for tag, page, mark in [("H1", 3, 0), ("P", 3, 1), ("P", 5, 0)])]
    write(tmp_path, {
        "a.pdf": pdf(plain, "Next"), "b.text": plain, "c.rtf": "{\\rtf1\\pard " + "\\par ".join(lines) + "}",
        "d.pdf": pdf("Care\nBe kind.\n1.1 Inlet\nfilter\nRinse it.", "", "Dry it.\nOil it.", "# reboot\nreboot.",
                     catalog="/Outlines 101 0 R", objects=outline),
        "e.pdf": pdf("%/H1 << /MCID 0 >> BDC\nCare\n%EMC /P << /MCID 1 >> BDC\n# mainte-\nnance\n%EMC",
                     "%/P << /MCID 0 >> BDC\nNext\n%EMC", catalog="/MarkInfo << /Marked true >> /StructTreeRoot 101 0 R", objects=tags)})
    write_docx(tmp_path / "f.docx", (1, "Care"), (2, "Filter"), *lines)
    write_pptx(tmp_path / "g.pptx", ("Care", "# pumpctl"), ("", "Untitled"), ("Storage", "Dry"))
    sync(server, tmp_path, "real")
    assert {path: passages(server, "real", path) for path in paths(server, "real")} == {
        "a.pdf": [(1, "", plain), (2, "", "Next")], "b.text": [(None, "", plain)], "c.rtf": [(None, "", plain)],
        "d.pdf": [(1, "Care", "Be kind."), (1, "Care > 1.1 Inlet filter", "Rinse it."), (3, "Care > 1.1 Inlet filter", "Dry it."),
                  (3, "Care > Not printed", "Oil it."), (4, "Reboot", "# reboot\nreboot.")],
        "e.pdf": [(1, "Care", "# maintenance\n(mainte-nance)"), (2, "Care", "Next")],
        "f.docx": [(None, "Care > Filter", plain)],
        "g.pptx": [(1, "Care", "# pumpctl"), (2, "", "Untitled"), (3, "Storage", "Dry")]}
    assert sync(server, tmp_path, "real")["written"] == 0


def test_hyphenated_words_and_the_headers_of_sheets_are_found(server, tmp_path):
    write(tmp_path, {"a.pdf": pdf("A well-\nknown pump needs lubri-\n1", "cation.\n2")})
    rows = [[], ["Stock of May"], [], ["Part", "Shelf", "Count"], *([f"valve{n}", "", n] for n in range(1, 200))]
    prices = [["Author", "Ann"], [], ["Part", "Price"], *([f"pipe{n}", n] for n in range(1, 200))]
    write_xlsx(tmp_path / "b.xlsx", {"Empty": [], "Stock": rows, "Prices": prices})
    sync(server, tmp_path, "layout")
    for word in "known", "lubrication":
        assert [hit["fields"]["page"] for hit in server.json("search", "layout", word)] == [1]
    stock = [text for *place, text in passages(server, "layout", "b.xlsx") if place == [2, "Stock"]]
    assert len(stock) > 3 and all("| Part | Shelf | Count |\n| valve" in text for text in stock)
    assert stock[-1].endswith("| valve199 |  | 199 |")
    assert passages(server, "layout", "b.xlsx")[-1][2].startswith("| Part | Price |\n| pipe")


def test_an_excerpt_joins_sentences_and_keeps_code(server, tmp_path):
    long = "very " * 25
    write(tmp_path, {"a.markdown": f"<!-- note -->\n<!-- a --> Okapis <!-- b -->\n\nare {long}\nshy.",
                     "b.markdown": f"```sh\necho zebra {long}\nrm build\n```"})
    sync(server, tmp_path, "excerpts")
    prose, code = (server.run("search", "excerpts", word).stdout for word in ("okapis", "zebra"))
    assert "Okapis" in prose and "very shy." in prose and "note" not in prose
    assert "\n    rm build" in code and "```" not in code


def test_the_files_are_those_that_git_does_not_ignore(server, tmp_path):
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    subprocess.run(["git", "config", "core.excludesFile", tmp_path / "mine"], cwd=tmp_path, check=True)
    names = "a.py a.log keep.log top sub/top sub/b.log sub/b.py out/keep.log sub/out x/y/secret local.txt private.txt".split()
    write(tmp_path, {f"docs/{name}": "text" for name in names} | {
        ".gitignore": "\ufeff*.log\r\n!keep.log\n/docs/top\nout/\ndocs/**/secret \n", "docs/sub/.gitignore": "!b.log",
        ".git/info/exclude": "local.*", "mine": "private.txt"})
    docs = tmp_path / "docs"
    listed = subprocess.check_output(["git", "ls-files", "-o", "--exclude-standard"], cwd=docs, text=True).split()
    sync(server, docs, "tree")
    assert paths(server, "tree") == set(listed) - {"sub/.gitignore"} and len(listed) == 7
    sync(server, docs, "tree", "--include", "*.log", "--include", "x/", "--exclude", "sub", "--no-ignore")
    assert paths(server, "tree") == {"a.log", "keep.log", "out/keep.log", "x/y/secret"}

    write(docs, {".gitignore": "[unclosed"})
    sync(server, docs, "unclosed")
    rejected = server.run("import", docs, "--collection", "unclosed", "--sync", "--exclude", "[unclosed", status=1)
    assert "'[unclosed' is not a valid pattern" in rejected.stderr

    write(docs, {f"{i}.csv": "category,n\n" + "a,1\n" * 50 for i in range(9)})
    sync(server, docs, "tree", "--reselect")
    assert {"a.py", "0.csv"} <= paths(server, "tree")


def test_sync_keeps_the_rows_of_files_that_it_may_not_read(server, tmp_path):
    def sync_unprivileged(*options):
        command = server.client_command("import", ".", "--collection", "locked", "--sync", *options)
        # In a user namespace, permissions also apply to root.
        return subprocess.run(["unshare", "--user", *command], cwd=tmp_path, env=server.environment, capture_output=True, text=True)

    write(tmp_path, dict.fromkeys(["a.txt", "b.txt", "sub/c.txt"], "text"))
    sync(server, tmp_path, "locked")
    (tmp_path / "sub").chmod(0)
    assert "sub needs read permission" in sync_unprivileged().stderr and len(paths(server, "locked")) == 3
    (tmp_path / "sub").chmod(0o400)
    assert sync_unprivileged("--yes").returncode == 1 and len(paths(server, "locked")) == 3
    assert sync_unprivileged("--exclude", "sub/").returncode == 0
    (tmp_path / "b.txt").unlink()
    assert sync_unprivileged().returncode == 0 and paths(server, "locked") == {"a.txt"}


def test_sync_keeps_the_rows_of_a_document_whose_parser_times_out(server, tmp_path):
    write(tmp_path, {"a.txt": "Kite", "b.txt": "Wren", "c.pdf": pdf("Owl"), ".extra/runtime/bin/java": "#!/bin/sh\nexit 124"})
    (tmp_path / ".extra/runtime/bin/java").chmod(0o755)
    sync(server, tmp_path, "slow")
    result = subprocess.run(server.client_command("import", tmp_path, "--collection", "slow", "--sync"), capture_output=True, text=True,
                            env=server.environment | {"_JAVA_OPTIONS": f"-Delanus.documents={tmp_path}/.extra"})
    assert "c.pdf" in paths(server, "slow")
    assert result.returncode == 1 and "c.pdf needs more time to parse" in result.stderr


def test_a_hostile_document_costs_only_itself(server, tmp_path):
    write(tmp_path, {".secret": "password", "a.html": "<p a b c d>" * 3_000_000, "b.pdf": pdf("Kite")[:60], "c.ipynb": "[" * 100_000,
                     "d.txt.gz": gzip.compress(b"a\n" * 20_000_000), "e.txt.gz": gzip.compress(b"cut")[:-4],
                     "id_rsa": "-----BEGIN OPENSSH PRIVATE KEY-----", "y.txt": "café crème ".encode() + b"\xff", "z.pdf": pdf("Owl")})
    write_docx(tmp_path / "f.docx", "a" * 30_000_000)
    write_docx(tmp_path / "g.docx", "&x;", prolog=f'<!DOCTYPE document [<!ENTITY x SYSTEM "file://{tmp_path}/.secret">]>')
    (tmp_path / "link.txt").symlink_to(".secret")
    os.mkfifo(tmp_path / "pipe.txt")
    result = server.run("import", tmp_path, "--collection", "hostile", "--model", "none")
    assert "a.html: parsing it takes more than" in result.stderr
    assert paths(server, "hostile") == {"z.pdf"} and "y.txt: the text is not valid UTF-8" in result.stderr
    server.run("import", tmp_path / "b.pdf", "--collection", "broken", "--model", "none", status=1)


def test_a_corrupt_document_keeps_its_rows_while_the_others_are_synchronized(server, tmp_path):
    command = "import", tmp_path, "--collection", "corrupt", "--model", "none"
    write(tmp_path, {"a.txt": "Kite", "b.txt": "Wren", "c.pdf": pdf("Owl"), "d.txt": "Jay"})
    server.run(*command)
    write(tmp_path, {"a.txt": "Swift", "b.txt": bytes(100), "c.pdf": pdf("Owl")[:60]})
    (tmp_path / "d.txt").unlink()

    notes = server.run(*command, "--sync", "--yes", status=1).stderr
    assert "b.txt is binary; kept its 1 earlier row" in notes and "c.pdf cannot be parsed" in notes
    write(tmp_path, {"e.csv": "id,name\n1,Kite"})
    assert "its rows would be lost" in server.run(*command, "--replace", "--as", "tables", status=1).stderr
    assert {row["text"] for row in server.rows("corrupt")} == {"Swift", "Wren", "Owl"}


def test_later_imports_keep_the_selection_until_it_is_replaced(server, tmp_path):
    command = "import", tmp_path, "--collection", "selected"
    write(tmp_path, dict.fromkeys(["a.mdx", "b.mdx", "c.mdx", "d.txt", "private/e.mdx"], "text"))
    server.run(*command, "--model", "none", "--include", "*.mdx", "--exclude", "private/")
    server.run(*command, "--sync", "--exclude", "c.mdx")
    assert "add --yes" in server.run(*command, "--sync", "--reselect", "--include", "d.txt", status=1).stderr
    for mode in ["--append"], ["--replace", "--model", "none"], ["--sync"]:
        assert "--reselect" in server.run(*command, *mode).stderr
        assert paths(server, "selected") == {"a.mdx", "b.mdx"}

    server.run(*command, "--sync", "--reselect")
    server.run(*command, "--sync")
    assert len(paths(server, "selected")) == 5


def test_secrets_are_skipped_and_named_in_documents_and_tables(server, tmp_path):
    key = "-----BEGIN PRIVATE KEY----- " + "A" * 64
    write(tmp_path / "notes", {"a.mdx": "A key starts with\n-----BEGIN PRIVATE KEY-----", "b.mdx": "." * 8170 + key, "prod.env": "PW=1"})
    write_docx(tmp_path / "notes/c.docx", key)
    notes = server.run("import", tmp_path / "notes", "--collection", "public", "--model", "none").stderr
    assert paths(server, "public") == {"a.mdx"} and all(name in notes for name in ("b.mdx", "c.docx", "prod.env"))
    assert "--allow-secrets" in server.run("import", tmp_path / "notes/b.mdx", "--collection", "public", "--append", status=1).stderr
    sync(server, tmp_path / "notes", "public", "--allow-secrets")
    for stored in {"allow-secrets": []}, {"no-ignore": []}, {"include": [".aws/"]}:
        server.rest("collections/alter_properties", collectionName="public", properties={"elanus.import.selection": json.dumps(stored)})
        assert "repeat that option" in server.run("import", tmp_path / "notes", "--collection", "public", "--sync", status=1).stderr
    assert len(paths(server, "public")) == 4

    rows = [{"id": 1, "name": "Ann", "pay": 9}, {"id": 2, "name": "Robot", "login": {"keys": [key]}}]
    write(tmp_path / "staff", {"a.jsonl": "\n".join(map(json.dumps, rows)), "credentials.json": '{"id": 3, "name": "token"}'})
    sync(server, tmp_path / "staff", "staff", "--omit", "pay")
    skipped = sync(server, tmp_path / "staff", "staff")["skippedFiles"]
    assert skipped == {"rows with a private key": {".jsonl": 1}, "secret file": {".json": 1}}
    assert [(row["name"], row.get("pay")) for row in server.rows("staff")] == [("Ann", None)]
    write(tmp_path, {"more.jsonl": '{"id": 4, "name": "Bob"}'})
    server.run("import", tmp_path / "more.jsonl", "--collection", "staff", "--append")


def test_stored_patterns_follow_a_moved_directory_but_not_to_another_level(server, tmp_path):
    write(tmp_path, {"old/a.txt": "Kite", "old/hr/pay.txt": "Salary"})
    sync(server, tmp_path / "old", "levels", "--exclude", "hr/pay.txt")
    moved = (tmp_path / "old").rename(tmp_path / "new")
    sync(server, moved, "levels")
    for other in tmp_path, moved / "hr":
        assert "--reselect" in server.run("import", other, "--collection", "levels", "--model", "none", "--replace", status=1).stderr
    assert paths(server, "levels") == {"a.txt"}


def test_a_replacement_keeps_the_selected_rows_of_json(server, tmp_path):
    write(tmp_path, {"a.json": json.dumps({"public": [{"id": 1, "name": "Kite"}], "private": [{"id": 2, "name": "Salary"}]})})
    for options in ["--rows", "public"], ["--replace"]:
        server.run("import", tmp_path / "a.json", "--collection", "chosen", "--model", "none", *options)
    assert "Salary" not in str(server.rows("chosen"))


def test_a_broken_link_keeps_its_rows_and_a_commented_key_is_skipped(server, tmp_path):
    key = "-----BEGIN PGP PRIVATE KEY BLOCK-----\n" + "Comment: the key of the release manager\n" * 5 + "\n" + "A" * 64
    write(tmp_path, {"a.txt": "Kite", "b.txt": "Owl", "c.txt": "word " * 5000 + key})
    sync(server, tmp_path, "linked")
    (tmp_path / "b.txt").unlink()
    (tmp_path / "b.txt").symlink_to("absent")
    assert "b.txt is a link" in server.run("import", tmp_path, "--collection", "linked", "--sync", status=1).stderr
    assert paths(server, "linked") == {"a.txt", "b.txt"}


def test_a_file_that_is_cut_off_keeps_all_its_rows(server, tmp_path):
    command = "import", tmp_path / "notes", "--collection", "cut", "--model", "none", "--sync", "--yes"
    write(tmp_path / "notes", {"a.pdf": pdf("Kite", "Owl", "Wren", "Jay"), "b.rtf": r"{\rtf1\pard Swift\par Tern}",
                               "c.txt.gz": gzip.compress(b"Gull"), "d.txt": "Rook"})
    write_docx(tmp_path / "notes/e.docx", "Lark")
    server.run(*command)
    before = sorted(row["text"] for row in server.rows("cut"))
    for name, share in {"a.pdf": 0.5, "b.rtf": 0.7, "c.txt.gz": 0, "e.docx": 0.95}.items():
        file = tmp_path / "notes" / name
        os.truncate(file, int(file.stat().st_size * share))

    notes = server.run(*command, status=1).stderr
    assert all(f"{name} cannot be parsed" in notes for name in ("a.pdf", "b.rtf", "c.txt.gz", "e.docx"))
    assert sorted(row["text"] for row in server.rows("cut")) == before

    command = "import", tmp_path / "pay.csv", "--collection", "cut_table", "--model", "none", "--sync"
    write(tmp_path, {"pay.csv": "id,name,pay\n1,Ann,10\n2,Bob,20\n3,Eve,30\n"})
    server.run(*command)
    write(tmp_path, {"pay.csv": "id,name,pay\n1,Ann,10\n2,Bob,20\n3,E"})
    assert "cut off" in server.run(*command, status=1).stderr


def test_an_append_and_the_kind_of_input_are_remembered_too(server, tmp_path):
    command = "import", tmp_path / "notes", "--collection", "appended"
    write(tmp_path / "notes", {"a.txt": "Kite"})
    server.run(*command, "--model", "none")
    write(tmp_path / "notes", {"b.txt": "Owl", "private/pay.txt": "Salary"})
    server.run(*command, "--append", "--exclude", "private/")
    server.run(*command, "--append")
    server.run(*command, "--sync")
    assert paths(server, "appended") == {"a.txt", "b.txt"}

    write(tmp_path, {"all.csv": "id,name,mail\n1,Ann,a@example.com\n", "more.csv": "id,name,mail\n2,Bob,b@example.com\n"})
    sync(server, tmp_path / "all.csv", "mails")
    server.run("import", tmp_path / "more.csv", "--collection", "mails", "--append", "--omit", "mail")
    assert sync(server, tmp_path / "all.csv", "mails")["written"] == 0, "an append does not narrow another input"

    command = "import", tmp_path / "mixed", "--collection", "mixed", "--model", "none"
    write(tmp_path / "mixed", {"a.csv": "id,name\n1,Kite\n", "b.txt": "The salary is confidential.", "c.txt": "So is this."})
    server.run(*command, "--as", "tables")
    server.run(*command, "--replace")
    assert [row["name"] for row in server.rows("mixed")] == ["Kite"]


def test_the_lines_of_an_unquoted_key_are_no_rows(server, tmp_path):
    key = "\n".join(["-----BEGIN PRIVATE KEY-----", "A" * 64, "B" * 20 + "==", "-----END PRIVATE KEY-----"])
    write(tmp_path, {"hosts.csv": f"name,note\nkite,ready\nowl,{key}\nwren,ready\n"})
    server.run("import", tmp_path / "hosts.csv", "--collection", "hosts", "--model", "none", "--header", "yes")
    assert {row["name"] for row in server.rows("hosts")} == {"kite", "wren"}
