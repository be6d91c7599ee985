"""Generates the ONNX models of io.elanus.testkit.TinyModels, a few hundred bytes each. Requires `pip install onnx`.

Both have a vocabulary of four tokens. The embedder looks up each token in a table. The reranker's score is the number
of "a" tokens in the query multiplied by their number in the document.
"""

import json
import pathlib

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper

WORDS = ["[UNK]", "a", "b", "c"]
OUT = pathlib.Path(__file__).parent / "src/main/resources/io/elanus/testkit/models"


def int64_input(name):
    return helper.make_tensor_value_info(name, TensorProto.INT64, ["texts", "tokens"])


def save(name, nodes, inputs, output, constants):
    graph = helper.make_graph(
        nodes, name, [int64_input(input_name) for input_name in inputs], [output],
        [numpy_helper.from_array(v, k) for k, v in constants.items()]
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)], ir_version=8)
    onnx.checker.check_model(model)
    directory = OUT / name
    directory.mkdir(parents=True, exist_ok=True)
    onnx.save(model, directory / "model.onnx")
    tokenizer = {
        "version": "1.0",
        "pre_tokenizer": {"type": "Whitespace"},
        "model": {"type": "WordLevel", "vocab": {word: i for i, word in enumerate(WORDS)}, "unk_token": "[UNK]"},
    }
    (directory / "tokenizer.json").write_text(json.dumps(tokenizer, indent=1) + "\n")


save(
    "embedder",
    [helper.make_node("Gather", ["table", "input_ids"], ["last_hidden_state"])],
    ["input_ids", "attention_mask"],
    helper.make_tensor_value_info("last_hidden_state", TensorProto.FLOAT, ["texts", "tokens", 2]),
    {"table": np.array([[0, 0], [3, 0], [0, 4], [1, 1]], np.float32)},
)
save(
    "reranker",
    [
        helper.make_node("Gather", ["weights", "input_ids"], ["weight"]),
        helper.make_node("Cast", ["token_type_ids"], ["isText"], to=TensorProto.FLOAT),
        helper.make_node("Cast", ["attention_mask"], ["isToken"], to=TensorProto.FLOAT),
        helper.make_node("Sub", ["isToken", "isText"], ["isQuery"]),
        helper.make_node("Mul", ["weight", "isText"], ["ofText"]),
        helper.make_node("Mul", ["weight", "isQuery"], ["ofQuery"]),
        helper.make_node("ReduceSum", ["ofText", "axis"], ["text"]),
        helper.make_node("ReduceSum", ["ofQuery", "axis"], ["query"]),
        helper.make_node("Mul", ["text", "query"], ["logits"]),
    ],
    ["input_ids", "attention_mask", "token_type_ids"],
    helper.make_tensor_value_info("logits", TensorProto.FLOAT, ["texts", 1]),
    {"weights": np.array([0, 1, 0, 0], np.float32), "axis": np.array([1], np.int64)},
)
