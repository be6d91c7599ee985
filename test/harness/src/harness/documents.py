"""Writes minimal PDF and Office files."""
import zipfile

SCHEMAS, TYPES = "http://schemas.openxmlformats.org", "application/vnd.openxmlformats"
RELATIONS = f"{SCHEMAS}/officeDocument/2006/relationships"


def pdf(*pages, catalog="", objects=()):
    """Returns a file with the lines of each page, from 700 points above its bottom and 14 points apart.

    A line is ASCII text, or an operator if it starts with `%`. Page N is the object 1 + 2N, and `objects` are numbered from 101.
    """
    font = "<< /F << /Type /Font /Subtype /Type1 /BaseFont /Helvetica >> >>"
    kids = " ".join(f"{3 + 2 * i} 0 R" for i in range(len(pages)))
    contents = [f"<< /Type /Catalog /Pages 2 0 R {catalog} >>",
                f"<< /Type /Pages /Count {len(pages)} /Kids [{kids}] /MediaBox [0 0 600 800] >>"]
    for text in pages:
        lines = " ".join(line[1:] if line.startswith("%") else f"({line}) Tj T*" for line in text.split("\n"))
        stream = f"BT /F 12 Tf 14 TL 50 700 Td {lines} ET"
        contents += [f"<< /Type /Page /Parent 2 0 R /Contents {len(contents) + 2} 0 R /Resources << /Font {font} >> >>",
                     f"<< /Length {len(stream)} >>\nstream\n{stream}\nendstream"]
    if objects:
        contents += ["null"] * (100 - len(contents)) + list(objects)
    body, table = "%PDF-1.4\n", f"xref\n0 {len(contents) + 1}\n0000000000 65535 f \n"
    for number, content in enumerate(contents, 1):
        table += f"{len(body):010} 00000 n \n"
        body += f"{number} 0 obj\n{content}\nendobj\n"
    return f"{body}{table}trailer\n<< /Root 1 0 R /Size {len(contents) + 1} >>\nstartxref\n{len(body)}\n%%EOF\n".encode()


def write_zip(path, entries):
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in entries.items():
            archive.writestr(name, content)


def write_package(path, main, content_type, content, parts=()):
    """Writes an Office Open XML file. Each of `parts` is the type of its relationship and its content, and has the id r1, r2 and so on."""
    def relationships(*links):
        entries = "".join(f'<Relationship Id="r{n}" Type="{RELATIONS}/{kind}" Target="{target}"/>'
                          for n, (kind, target) in enumerate(links, 1))
        return f'<Relationships xmlns="{SCHEMAS}/package/2006/relationships">{entries}</Relationships>'

    folder, name = main.split("/")
    write_zip(path, {
        "[Content_Types].xml": f"""<Types xmlns="{SCHEMAS}/package/2006/content-types">
            <Default Extension="rels" ContentType="{TYPES}-package.relationships+xml"/>
            <Default Extension="xml" ContentType="application/xml"/>
            <Override PartName="/{main}" ContentType="{TYPES}-officedocument.{content_type}.main+xml"/></Types>""",
        "_rels/.rels": relationships(("officeDocument", main)), main: content,
        f"{folder}/_rels/{name}.rels": relationships(*((kind, f"part{n}.xml") for n, (kind, _) in enumerate(parts))),
    } | {f"{folder}/part{n}.xml": part for n, (_, part) in enumerate(parts)})


def write_docx(path, *paragraphs, prolog=""):
    """Each paragraph is a text, or the level of a heading and its text."""
    namespace = f'xmlns="{SCHEMAS}/wordprocessingml/2006/main" xmlns:w="{SCHEMAS}/wordprocessingml/2006/main"'
    body = "".join(f"<p><r><t>{each}</t></r></p>" if isinstance(each, str)
                   else f'<p><pPr><pStyle w:val="h{each[0]}"/></pPr><r><t>{each[1]}</t></r></p>' for each in paragraphs)
    styles = "".join(f'<style w:type="paragraph" w:styleId="h{level}"><name w:val="heading {level}"/></style>' for level in (1, 2))
    write_package(path, "word/document.xml", "wordprocessingml.document", f"{prolog}<document {namespace}><body>{body}</body></document>",
                  [("styles", f"<styles {namespace}>{styles}</styles>")])


def write_pptx(path, *slides):
    """Each slide is a title and a text. They are stored in reverse order, and each title after its text."""
    def shape(kind, text):
        return f'<sp><nvSpPr><nvPr><ph type="{kind}"/></nvPr></nvSpPr><txBody><a:p><a:r><a:t>{text}</a:t></a:r></a:p></txBody></sp>'

    namespace = f'xmlns="{SCHEMAS}/presentationml/2006/main" xmlns:a="{SCHEMAS}/drawingml/2006/main" xmlns:r="{RELATIONS}"'
    order = "".join(f'<sldId r:id="r{n}"/>' for n in range(len(slides), 0, -1))
    write_package(path, "ppt/presentation.xml", "presentationml.presentation",
                  f"<presentation {namespace}><sldIdLst>{order}</sldIdLst></presentation>",
                  [("slide", f"<sld {namespace}><cSld><spTree>{shape('body', text)}{shape('title', title)}</spTree></cSld></sld>")
                   for title, text in reversed(slides)])


def write_xlsx(path, sheets):
    """`sheets` has the rows by the name of their sheet. Empty cells are left out, as Excel does."""
    def row(number, values):
        cells = "".join(f'<c r="{chr(ord("A") + column)}{number}" t="inlineStr"><is><t>{value}</t></is></c>'
                        for column, value in enumerate(values) if value)
        return f'<row r="{number}">{cells}</row>'

    namespace = f'xmlns="{SCHEMAS}/spreadsheetml/2006/main" xmlns:r="{RELATIONS}"'
    names = "".join(f'<sheet name="{name}" sheetId="{n}" r:id="r{n}"/>' for n, name in enumerate(sheets, 1))
    write_package(path, "xl/workbook.xml", "spreadsheetml.sheet", f"<workbook {namespace}><sheets>{names}</sheets></workbook>",
                  [("worksheet", f"<worksheet {namespace}><sheetData>{''.join(row(*each) for each in enumerate(rows, 1))}"
                                 "</sheetData></worksheet>") for rows in sheets.values()])
