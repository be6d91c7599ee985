"""Drives an interactive milvus-cli session against the server at $URI."""

import json
import os

import pexpect

URI = os.environ["URI"]
SCHEMA = {
    "collection_name": "cli_books",
    "auto_id": False,
    "enable_dynamic_field": False,
    "consistency_level": 0,
    "shards_num": 1,
    "fields": [
        {"name": "id", "type": "INT64", "is_primary": True},
        {"name": "title", "type": "VARCHAR", "max_length": 64},
        {"name": "vector", "type": "FLOAT_VECTOR", "dim": 2},
    ],
}


def test_collection_lifecycle(tmp_path):
    schema = tmp_path / "schema.json"
    schema.write_text(json.dumps(SCHEMA))
    books = tmp_path / "books.csv"  # milvus-cli parses each CSV value as JSON.
    books.write_text('id,title,vector\n1,"""the sea""","[1.0,0.0]"\n2,"""the land""","[0.0,1.0]"\n')
    cli = pexpect.spawn("milvus_cli", encoding="utf-8", timeout=30, dimensions=(50, 250))

    def prompt(text, answer):
        cli.expect_exact(text)
        cli.sendline(answer)

    prompt("milvus_cli >", f"connect -uri {URI}")
    cli.expect_exact("Connect Milvus successfully.")
    prompt("milvus_cli >", f"create collection --schema-file {schema}")
    cli.expect_exact("Create collection successfully!")
    try:
        prompt("milvus_cli >", "create index")
        for question, answer in (
            ("Collection name", "cli_books"),
            ("field to create an index", "vector"),
            ("Index name", "by_vector"),
            ("Index type", "HNSW"),
            ("metric type", "L2"),
            ("Index params M", "16"),
            ("Index params efConstruction", "64"),
        ):
            prompt(question, answer)
        cli.expect_exact("Create index successfully!")
        prompt("milvus_cli >", "load collection -c cli_books")
        cli.expect_exact("Load collection cli_books successfully!")
        prompt("milvus_cli >", f"insert file -c cli_books {books}")
        cli.expect_exact("Inserted successfully.")
        prompt("milvus_cli >", "query")
        for question, answer in (
            ("Collection name", "cli_books"),
            ("The query expression", "id > 1"),
            ("The names of partitions", ""),
            ("Fields to return", "id,title"),
            ("timeout", ""),
            ("Guarantee timestamp", ""),
            ("Graceful time", ""),
        ):
            prompt(question, answer)
        cli.expect_exact("the land")
    finally:
        prompt("milvus_cli >", "delete collection -c cli_books")
        prompt("Do you want to continue?", "y")
        prompt("milvus_cli >", "exit")
        cli.close()
