"""A real Apache Kafka on loopback, with ACLs. Running this module installs it, which needs Maven and Java 25."""

import json
import subprocess
import time
import uuid
from pathlib import Path

import confluent_kafka as kafka
import trustme
from confluent_kafka import admin
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key

from tests.ports import free_port

JARS = Path(__file__).parents[4] / ".cache" / "clients" / "kafka"
JAVA = ("java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*")
WITHIN_S = 120
PASSWORD = "curtain-up"
USERS = ("writer", "newcomer")
PROPERTIES = """
process.roles=broker,controller
node.id=1
log.dirs={folder}/data
listeners=PLAINTEXT://{PLAINTEXT},CONTROLLER://{CONTROLLER},SSL://{SSL},SASL_SSL://{SASL_SSL}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
controller.listener.names=CONTROLLER
controller.quorum.voters=1@{CONTROLLER}
broker.session.timeout.ms=6000
auto.create.topics.enable=false
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.ssl.ssl.client.auth=required
ssl.principal.mapping.rules=RULE:^.*CN=([a-z]+).*$/$1/
ssl.keystore.type=PEM
ssl.keystore.location={folder}/broker.pem
ssl.truststore.type=PEM
ssl.truststore.location={folder}/ca.pem
"""


class Broker:
    """The tests administer it through the listener without TLS."""

    def __init__(self, folder):
        self.folder = folder
        self.addresses = {name: f"127.0.0.1:{free_port()}" for name in ("PLAINTEXT", "CONTROLLER", "SSL", "SASL_SSL")}
        authority = trustme.CA()
        authority.cert_pem.write_to_path(folder / "ca.pem")
        for name in ("broker", "writer"):
            leaf = authority.issue_cert("127.0.0.1", common_name=name)
            # Java reads only PKCS #8.
            key = load_pem_private_key(leaf.private_key_pem.bytes(), None)
            pem = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
            (folder / f"{name}.pem").write_bytes(pem + leaf.cert_chain_pems[0].bytes())
        self._file = folder / "server.properties"
        self._file.write_text(PROPERTIES.format(folder=folder, **self.addresses))
        users = [f"--add-scram=SCRAM-SHA-512=[name={name},password={PASSWORD}]" for name in USERS]
        subprocess.run(
            [*JAVA, "kafka.tools.StorageTool", "format", "-t", "q" * 22, "-c", self._file, *users], check=True
        )
        self._options = {"bootstrap.servers": self.addresses["PLAINTEXT"], "log_level": 0}

    def start(self):
        log, deadline = self.folder / "log", time.monotonic() + WITHIN_S
        with log.open("w") as file:
            self._process = subprocess.Popen([*JAVA, "kafka.Kafka", self._file], stdout=file, stderr=file)
        while "Kafka Server started" not in (text := log.read_text()):
            assert self._process.poll() is None, text[-2000:]
            assert time.monotonic() < deadline, text[-2000:]
            time.sleep(0.2)
        self._admin = admin.AdminClient(self._options)

    def kill(self):
        self._process.kill()
        self._process.wait()

    def new_topic(self, config=()):
        """A topic with three partitions, which the user `writer` may use."""
        name = str(uuid.uuid4())
        self._admin.create_topics([admin.NewTopic(name, 3, config=dict(config))])[name].result(WITHIN_S)
        self.allow("writer", "WRITE", name)
        self.allow("writer", "DESCRIBE_CONFIGS", name)
        return name

    def allow(self, user, operation, topic):
        right = admin.AclBinding("TOPIC", topic, "LITERAL", f"User:{user}", "*", operation, "ALLOW")
        self._admin.create_acls([right])[right].result(WITHIN_S)

    def read(self, topic):
        """Every document in the topic."""
        consumer = kafka.Consumer(self._options | {"group.id": topic, "enable.auto.commit": False})
        try:
            parts = [kafka.TopicPartition(topic, number, 0) for number in range(3)]
            count = sum(consumer.get_watermark_offsets(part, WITHIN_S)[1] for part in parts)
            consumer.assign(parts)
            return [json.loads(message.value()) for message in consumer.consume(count, WITHIN_S)]
        finally:
            consumer.close()


if __name__ == "__main__" and not JARS.exists():
    goal = "dependency:copy-dependencies", f"-DoutputDirectory={JARS}.new"
    subprocess.run(["mvn", "-q", "-B", "-f", Path(__file__).with_name("pom.xml"), *goal], check=True)
    JARS.with_suffix(".new").rename(JARS)
