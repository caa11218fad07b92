"""The manual's commands that `test_commands.py` does not run: by page, the start of each command and the reason."""

CLEAN_MACHINE = "changes the machine; tests/install/test_clean_machine.py runs it on a clean one"
PROVIDER = "needs an account at a real provider"
MINUTES = "takes minutes"
ETCD = "needs etcd: `make test-clients-raft` installs it"
LOCAL_MODEL = "needs that program and a model"

LEFT_OUT = {
    "operating/install.md": {
        "python3 ": CLEAN_MACHINE,
        "git clone": CLEAN_MACHINE,
        "/opt/quartet/bin/": CLEAN_MACHINE,
        "pipx install": CLEAN_MACHINE,
        "useradd": CLEAN_MACHINE,
        "install -": CLEAN_MACHINE,
        'echo "QUARTET_ADMIN_TOKEN': CLEAN_MACHINE,
        "systemctl": "needs a running systemd",
        "podman": "needs a container engine",
    },
    "operating/monitoring.md": {"quartet run": "starts a host, and the test's host already has the data folder"},
    "operating/backups.md": {"quartet restore": "needs a stopped host; tests/host/commands has the tests of restore"},
    "operating/upgrades.md": {
        "pipx install": "replaces an installation of pipx",
        "uv ": "replaces an installation of uv",
    },
    "operating/people.md": {"quartet people remove": "needs people; tests/host/commands/test_people.py has them"},
    "operating/proxies.md": {"install -": "writes to /etc, and needs the service's group"},
    "operating/several-hosts.md": {
        "pg_basebackup": "needs that deployment after a failover",
        "pg_ctl": "starts the copy that pg_basebackup made",
    },
    "raft/guide.md": {
        "quartet raft soak": MINUTES,
        "quartet raft rules": MINUTES,
        "quartet raft shrink": "needs the link of a failing run",
    },
    "raft/patroni.md": {"patronictl": "needs Patroni, which `make test-clients-raft` installs"},
    "raft/kubernetes.md": {"": "needs Kubernetes and etcd; `make test-kubernetes-cluster` runs every command"},
    "raft/etcd.md": {"etcdctl": ETCD},
    "raft/import.md": {"quartet raft import": ETCD},
    "gateway/guide.md": {"quartet run": "the test's host is this command, on a free port", "OPENAI_API_KEY=": PROVIDER},
    "gateway/litellm.md": {"quartet gateway import": "needs a file of LiteLLM; tests/plugins/gateway/litellm has one"},
    "gateway/providers.md": {
        "llama-server": LOCAL_MODEL,
        "ollama serve": LOCAL_MODEL,
        "echo 'FROM ./smol.gguf'": LOCAL_MODEL,
        "AWS_REGION=": PROVIDER,
        "curl http://127.0.0.1:8000/api/gateway/providers/groq/test": PROVIDER,
    },
    "gateway/keys.md": {"quartet gateway keys settle": "needs a host that was killed during a request of that key"},
    "gateway/alerts.md": {"quartet gateway alerts test": "needs a webhook"},
    "gateway/prices.md": {"quartet gateway prices update  ": "downloads the list from the internet"},
    "gateway/mcp.md": {"pip install": "changes the tests' environment", "claude mcp add": "needs Claude Code"},
}
