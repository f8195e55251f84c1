section: "13.10"
title: "Receipts and signing trust anchors"
sentences:
  - id: "13.10-001"
    digest: "3dce214578f6"
    must: never
    words: "a receipt's lifecycle and epoch are evidence"
    answers:
      - {client: "verifier: takes them as evidence alone", of: caller}
      - {test: broker/services/commit.TestReceipts}
  - id: "13.10-002"
    digest: "d9f8b812e8e9"
    must: MUST
    words: "a priced command checks payment and leaves a receipt"
    answers:
      - {row: COMMIT-FACTS}
      - {invariant: C245}
      - {client: "endpoint: verifies the payment proof before effect", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
      - {test: broker/services/commit.TestReceipts}
      - {test: broker/services/commit.TestReceiptsSurviveKills}
  - id: "13.10-003"
    digest: "430b53c15415"
    must: only
    words: "one receipt per subject"
    answers:
      - {resource: EPF, setting: max_msgs_per_subject}
      - {resource: EPF, setting: discard_new_per_subject}
      - {invariant: C245}
      - {test: broker/services/commit.TestReceipts}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.10-004"
    digest: "43b13f9b77b1"
    must: never
    words: "a receipt derives from decision and terminal"
    answers:
      - {client: "emitter: derives receipts from decision and terminal", of: endpoint}
      - {test: broker/services/commit.TestReceipts}
  - id: "13.10-005"
    digest: "2fc5bca50762"
    must: never
    words: "priced and ephemeral do not go together"
    answers:
      - {client: "endpoint: refuses at serve construction", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
  - id: "13.10-006"
    digest: "38af82c31411"
    must: never
    words: "each space has anchors of its own"
    answers:
      - {kind: signer}
      - {row: SIGNER-PUT}
      - {invariant: C263}
      - {client: "verifier: resolves keys in its own space", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
      - {test: broker/services/commit.TestReceipts}
      - {test: wire.TestVerifyChain}
      - {test: wire.TestVerifySessionGrant}
  - id: "13.10-007"
    digest: "cdd6accf4b85"
    must: never
    words: "space, key and signature are always required"
    answers:
      - {test: wire.TestParseHandleRefuses}
      - {client: "verifier: checks type, space, key, signature", of: endpoint}
      - {test: broker/services/commit.TestReceipts}
      - {test: broker/services/commit.TestGuards}
      - {test: broker/services/commit.TestSignedResume}
      - {test: wire.TestVerifyPresentation}
      - {test: wire.TestRequiredClaims}
      - {test: broker/services/commit.TestResumeIsSigned}
      - {departure: an-unsigned-resume-is-accepted}
  - id: "13.10-008"
    digest: "24dbaec0d8ce"
    must: only
    words: "a resume is used once"
    answers:
      - {row: COMMIT-FACTS}
      - {invariant: C245}
      - {resource: EPF, setting: max_msgs_per_subject}
      - {resource: EPF, setting: discard_new_per_subject}
      - {test: broker/services/commit.TestCheckpoints}
      - {test: broker/services/commit.TestSignedResume}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.10-009"
    digest: "09f93a133511"
    must: only
    words: "an attachment gives way to a contract revision"
    answers:
      - {client: "verifier: binds attachments to their revision", of: endpoint}
      - {test: broker/services/commit.TestAttachments}
  - id: "13.10-010"
    digest: "215c54bf48ee"
    must: never
    words: "a receipt gives no authority"
    answers:
      - {client: "verifier: takes receipts as evidence alone", of: caller}
      - {test: broker/services/commit.TestReceipts}
  - id: "13.10-011"
    digest: "43e3d920a0c9"
    must: row
    words: "a handle is for one holder, until it expires or is revoked"
    answers:
      - {kind: handle}
      - {client: "verifier: checks holder, time and revocation", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
      - {test: broker/services/commit.TestHandlesInTheClient}
      - {test: wire.TestRequiredClaims}
  - id: "13.10-012"
    digest: "0e655b19d4a7"
    must: row
    words: "a session grant works once, in both epochs"
    answers:
      - {row: LEDGER-PUT}
      - {client: "plane: redeems once, and checks both epochs", of: service}
      - {test: broker/cotal.TestSessionGrantHasOneUse}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: wire.TestVerifySessionGrant}
      - {test: wire.TestRequiredClaims}
  - id: "13.10-013"
    digest: "35d6e05d8fa2"
    must: row
    words: "a guard's obligation is for one request"
    answers:
      - {client: "verifier: checks the request and the expiry", of: endpoint}
      - {test: broker/services/commit.TestGuards}
  - id: "13.10-014"
    digest: "92ee7a817ff1"
    must: row
    words: "a payment pays for one request"
    answers:
      - {client: "endpoint: spends a proof once", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
