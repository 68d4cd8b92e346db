dataStorage: {enabled: true, persistentVolumeClaimName: old}
replica: {enabled: true}
auth: {enabled: true, usersExistingSecret: passwords}
env: {SIGRUN_REPL_DISKLESS_SYNC_DELAY: "0"}
