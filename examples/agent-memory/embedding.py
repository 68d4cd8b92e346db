"""Turns a sentence into a vector. Sentences with a similar meaning get similar vectors."""
import functools
import os

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

MODEL = os.environ.get("EMBEDDING_MODEL", "Xenova/all-MiniLM-L6-v2")  # or a directory with its files
DIMENSIONS = 384


def model_file(name):
    return os.path.join(MODEL, name) if os.path.isdir(MODEL) else hf_hub_download(MODEL, name)


@functools.cache
def load():
    tokenizer = Tokenizer.from_file(model_file("tokenizer.json")).compile()
    return tokenizer, onnxruntime.InferenceSession(model_file("onnx/model_quantized.onnx"))


@functools.lru_cache
def embed(text):
    """Returns the mean of the text's token vectors, as a float32 unit vector."""
    tokenizer, model = load()
    tokens = tokenizer.encode(text)
    ids = np.array([tokens.ids[: sum(tokens.attention_mask)]], dtype=np.int64)
    inputs = {"input_ids": ids, "attention_mask": np.ones_like(ids), "token_type_ids": np.zeros_like(ids)}
    mean = model.run(None, inputs)[0][0].mean(axis=0)
    return mean / np.linalg.norm(mean)
