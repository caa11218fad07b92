"""Keeps Google's libraries away from this machine's credentials, from `gcloud` and from the cloud's metadata address.

The package `tests` applies this when it is imported, because google-auth reads some variables at its own import.
Child processes inherit them. A test that needs credentials points them at `vertex_stand_in`.
"""

import os

_NO_PORT = "127.0.0.1:0"
VARIABLES = {
    # The search for default credentials starts with this file, and ends with an error if the file is missing.
    "GOOGLE_APPLICATION_CREDENTIALS": f"{os.devnull}/credentials.json",
    # The library runs gcloud only after it has found credentials in this folder.
    "CLOUDSDK_CONFIG": f"{os.devnull}/gcloud",
    "NO_GCE_CHECK": "true",
    "GCE_METADATA_HOST": _NO_PORT,
    "GCE_METADATA_ROOT": _NO_PORT,
    "GCE_METADATA_IP": _NO_PORT,
    "GCE_METADATA_MTLS_MODE": "none",
    "GOOGLE_API_USE_CLIENT_CERTIFICATE": "false",
    "GOOGLE_API_ENABLE_RUNTIME_BOUND_TOKEN": "false",
    "GOOGLE_SDK_EXPERIMENTAL_PYTHON_REGIONAL_ACCESS_BOUNDARY_LOOKUP_ENABLED": "false",
}
_OF_ACCOUNTS = ("GOOGLE_CLOUD_", "GCLOUD_", "GOOGLE_VERTEX_", "GOOGLE_GENAI_", "VERTEX", "ANTHROPIC_VERTEX_")


def apply() -> None:
    for name in list(os.environ):
        if name.startswith(_OF_ACCOUNTS):
            del os.environ[name]
    os.environ.update(VARIABLES)
