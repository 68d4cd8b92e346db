quorum: {enabled: true}
dataStorage: {enabled: true}
auth: {enabled: true, usersExistingSecret: passwords}
tls: {enabled: true, existingSecret: certificates}
metrics: {enabled: true}
networkPolicy: {ingress: [], egress: [{ports: [{port: 53, protocol: UDP}]}]}
