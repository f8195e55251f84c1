owner: local
actor: alice
uid: aaaaaaaaaaaaaaaaaaaaaaaaaa
allowSubscribe: [team]
allowPublish: [team]
