# Rows that create and inspect the stores of the control surface, and that prove that schedules fire there. The stores are create-or-verify:
# no profile deletes one, and an update only raises the replica count (Choice 13, design/keys#replicas).

# ---- provisioner ----
- id: PROV-EPJ
  profile: provisioner
  stream:
    stream: EPJ
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPJ"

- id: PROV-EPF
  profile: provisioner
  stream:
    stream: EPF
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPF"

- id: PROV-EPE
  profile: provisioner
  stream:
    stream: EPE
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPE"

- id: PROV-EPT-REQ
  profile: provisioner
  stream:
    stream: EPT_REQ
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPT_REQ"

- id: PROV-EPR
  profile: provisioner
  stream:
    stream: EPR
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPR"

- id: PROV-EPT
  profile: provisioner
  stream:
    stream: EPT
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPT"

- id: PROV-EPW
  profile: provisioner
  stream:
    stream: EPW
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPW"

- id: PROV-WFJ
  profile: provisioner
  stream:
    stream: WFJ
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §14.6; §13.12 WFJ"

- id: PROV-EPC
  profile: provisioner
  stream:
    stream: EPC
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 EPC"

- id: PROV-RECORDS
  profile: provisioner
  stream:
    bucket: records
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 records"

- id: PROV-AUTH
  profile: provisioner
  stream:
    bucket: auth
    verbs: [create, info]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner; §13.12 auth"

# ---- replica-scaler ----
# No subject can limit an update to one setting, so no profile that works with the stores may update them. cotalctl uses this profile only
# for the minute in which it raises the replica count (design/keys#replicas).
- id: SCALE-STORE
  profile: replica-scaler
  each: ["[EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, records, auth, members, acl, deliveryLease, managerLease] as s"]
  api: "STREAM.UPDATE.{s.name}"
  class: mediated
  residuals: [SCALE-BODY, REDIRECT-API]
  cite: "§13.12 Retention floor (fixed here)"

# ---- inspector ----
# The auth store is excluded: no host profile has a grant there (§13.12), and the process that binds it verifies its configuration.
- id: INSPECT-INGRESS
  profile: inspector
  each:
    - "[EPJ, EPT_REQ, EPR, EPE] as s"
    - "['STREAM.INFO.{s.name}', 'CONSUMER.LIST.{s.name}', 'CONSUMER.INFO.{s.name}.>'] as tail"
  account: space
  api: "{tail}"
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.12 operator assertion (fixed here)"

- id: INSPECT-AUTHORITY
  profile: inspector
  each:
    - "[EPF, EPW, EPT, WFJ, EPC, records] as s"
    - "['STREAM.INFO.{s.name}', 'CONSUMER.LIST.{s.name}', 'CONSUMER.INFO.{s.name}.>'] as tail"
  account: authority
  api: "{tail}"
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.12 operator assertion (fixed here)"

# ---- schedule-probe ----
# The probe creates an undeclared scratch stream and deletes it afterwards; it touches no store of the space. It reads nothing back: the
# stream republishes the stored fire to the requester's inbox.
- id: PROBE-SCRATCH
  profile: schedule-probe
  each: ["[CREATE, DELETE] as verb"]
  api: "STREAM.{verb}.DOCTOR_{space}"
  class: mediated
  residuals: [SCRATCH-BODY, REDIRECT-API]
  cite: "§13.12 operator assertion, timer scheduling (fixed here)"

- id: PROBE-ARM
  profile: schedule-probe
  publish: "{P}.doctor.armed"
  class: mediated
  residuals: [SCRATCH-ARM]
  cite: "§13.12 operator assertion, timer scheduling (fixed here)"
