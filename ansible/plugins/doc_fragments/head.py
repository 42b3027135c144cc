# Copyright: ClusterVision. Apache License 2.0 (see LICENSE at the root of Luna's repository).
"""The options for the connection to a head."""


class ModuleDocFragment:
    """The options for the connection to a head."""

    DOCUMENTATION = r"""
options:
  server:
    description:
      - Addresses of heads, each as C(unix:///PATH) or C(https://HOST[:7051]). If a head does not answer, the request goes to the next head.
      - The default is the environment variable C(LUNA_SERVER), or else the head on the machine where the task runs.
    type: list
    elements: str
  credential:
    description:
      - File with an admin credential, for https. C(luna cluster credential) creates a credential.
      - The default is the environment variable C(LUNA_CREDENTIAL), or else all files C(~/.luna/*.pem) and C(/etc/luna/admin.pem).
    type: path
  timeout:
    description: Timeout for each response, in seconds.
    type: int
    default: 30
"""

    STATE = r"""
options:
  state:
    description:
      - C(present) adds the object, or changes the given fields. Omitted fields stay unchanged, or get their defaults in a new
        object.
      - C(absent) deletes the object. If other objects use the object, the task fails and lists the other objects.
    type: str
    choices: [absent, present]
    default: present
attributes:
  check_mode:
    description: Shows the changes without making them.
    support: full
  diff_mode:
    description: Shows the objects before and after the change.
    support: full
"""
