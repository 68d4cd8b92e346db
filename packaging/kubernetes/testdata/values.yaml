# Every release under test starts from these values.
auth: {enabled: true, usersExistingSecret: passwords}
tls: {enabled: true, existingSecret: certificates}
metrics: {enabled: true}
quorum: {spread: preferred} # there is only one node
