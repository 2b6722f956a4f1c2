name: Feature request
description: Propose a new capability or a change of behaviour.
labels: [enhancement]
body:
  - type: textarea
    id: use-case
    attributes:
      label: Use case
      description: What you need to do, and how you do it today.
    validations:
      required: true
  - type: textarea
    id: proposal
    attributes:
      label: Proposal
      description: What HA Arbiter should do, with an example command or setting if you have one.
  - type: textarea
    id: deployment
    attributes:
      label: Deployment
      description: The database servers, the number of members and sites, and how clients find the primary.
