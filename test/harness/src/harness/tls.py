"""Certificates for tests. Requires OpenSSL."""
import subprocess


def self_signed(directory, days):
    """Writes or replaces a certificate and its key, and returns the settings that name them."""
    pem, key = directory / "server.pem", directory / "server.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-days", str(days),
                    "-keyout", key, "-out", pem], check=True, capture_output=True)
    return f"tls.serverPemPath={pem}", f"tls.serverKeyPath={key}"
