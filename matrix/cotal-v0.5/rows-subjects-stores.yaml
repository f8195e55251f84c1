# The duties that follow from the stores in resources.yaml, and the rows that prove that schedules fire.

# CREATE and INFO of every store, and UPDATE of those with "update: true". INFO is also the leader-served read of an activation frontier (§13.1).
- id: PROV
  profile: provisioner
  duty: provision
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "App. B provisioner"

# The sole holder of STREAM.DELETE, for the stores with "delete: true".
- id: TEARDOWN
  profile: teardown
  duty: teardown
  class: mediated
  residuals: [DELETE-ALL, REDIRECT-API]
  cite: "App. B Scoped host profiles; §13.9 Deletes beyond these rows"

# No subject can limit an update to one setting, so no profile that works with a create-or-verify store may update it. cotalctl uses this
# profile only for the minute in which it raises the replica count (Choice 13, design/keys#replicas).
- id: SCALE
  profile: replica-scaler
  duty: scale-replicas
  class: mediated
  residuals: [SCALE-BODY, REDIRECT-API]
  cite: "§13.12 Retention floor (fixed here)"

- id: INSPECT
  profile: inspector
  duty: inspect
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
