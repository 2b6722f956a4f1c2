name: Bug report
description: HA Arbiter does not behave as documented.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Report a vulnerability privately, as the policy on this repository's **Security** tab describes.

        Check `docs/how-to/troubleshooting.md` first. Redact confidential names and addresses from everything that you attach.
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: What you did, what you expected, and what happened.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `hactl -V`, and the name and version of the database server.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Status
      description: The output of `hactl status` and `hactl why GROUP`, and of `hactl log GROUP --switch EPOCH` if a switch went wrong.
      render: text
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: Attach the logs of that time from every master (`journalctl -u ha-master`) and every agent of the group (`journalctl -u ha-agent@NAME`).
  - type: textarea
    id: settings
    attributes:
      label: Settings
      description: The settings of a master and of an agent, without credentials files.
      render: yaml
