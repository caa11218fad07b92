name: Bug report
description: Quartet does something wrong, or something other than its manual says.
body:
  - type: markdown
    attributes:
      value: >-
        Everybody can read this report. If the bug is a vulnerability, report it privately instead, as `SECURITY.md` describes.
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: List the commands, requests or clicks that cause the bug, and the part of your configuration that matters.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
      description: >-
        Copy the error message and the host's log lines from that moment. Remove tokens, keys, passwords, links to boards
        or orders, and people's data first.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of `quartet --version` and `quartet doctor`
      description: >-
        Run both commands as the host's user, in the host's folder and with the host's configuration.
        `quartet doctor` hides the values of secret settings and the passwords in URLs. It does print folders, host names,
        addresses and the names of database users, so replace those that are private. It also quotes wrong values of other
        settings, and the error messages of plugins and servers. Check these lines for secrets before you paste them.
      render: text
    validations:
      required: true
  - type: input
    id: environment
    attributes:
      label: Operating system, and the browser or client
      description: Also say how you installed Quartet, and name any proxy in front of the host.
