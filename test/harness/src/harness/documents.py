"""Writes minimal PDF and Word files."""
import zipfile


def pdf(*pages):
    """Returns a file with one line of text on each page."""
    font = "<< /F << /Type /Font /Subtype /Type1 /BaseFont /Helvetica >> >>"
    kids = " ".join(f"{3 + 2 * i} 0 R" for i in range(len(pages)))
    objects = ["<< /Type /Catalog /Pages 2 0 R >>", f"<< /Type /Pages /Count {len(pages)} /Kids [{kids}] /MediaBox [0 0 600 800] >>"]
    for text in pages:
        stream = f"BT /F 12 Tf 50 700 Td ({text}) Tj ET"
        objects += [f"<< /Type /Page /Parent 2 0 R /Contents {len(objects) + 2} 0 R /Resources << /Font {font} >> >>",
                    f"<< /Length {len(stream)} >>\nstream\n{stream}\nendstream"]
    body, table = "%PDF-1.4\n", f"xref\n0 {len(objects) + 1}\n0000000000 65535 f \n"
    for number, content in enumerate(objects, 1):
        table += f"{len(body):010} 00000 n \n"
        body += f"{number} 0 obj\n{content}\nendobj\n"
    return f"{body}{table}trailer\n<< /Root 1 0 R /Size {len(objects) + 1} >>\nstartxref\n{len(body)}\n%%EOF\n".encode()


def write_docx(path, text, prolog=""):
    schemas, types = "http://schemas.openxmlformats.org", "application/vnd.openxmlformats"
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("[Content_Types].xml", f"""<Types xmlns="{schemas}/package/2006/content-types">
            <Default Extension="rels" ContentType="{types}-package.relationships+xml"/>
            <Override PartName="/word/document.xml" ContentType="{types}-officedocument.wordprocessingml.document.main+xml"/></Types>""")
        archive.writestr("_rels/.rels", f"""<Relationships xmlns="{schemas}/package/2006/relationships"><Relationship Id="a"
            Type="{schemas}/officeDocument/2006/relationships/officeDocument" Target="word/document.xml"/></Relationships>""")
        archive.writestr("word/document.xml", f"""{prolog}<document xmlns="{schemas}/wordprocessingml/2006/main">
            <body><p><r><t>{text}</t></r></p></body></document>""")
