<?xml version="1.0" encoding="UTF-8"?>
<testsuites>
  <testsuite id="0" name="cotalctl audit: generic" package="generic" timestamp="2030-01-02T03:04:05" hostname="localhost" tests="105" failures="5" errors="0" skipped="0" time="0">
    <properties></properties>
    <testcase classname="generic.A001" name="A001 may publish or subscribe to everything" time="0"></testcase>
    <testcase classname="generic.A002" name="A002 can read the answers that others get: worker" time="0">
      <failure message="m" type="error">error A002 worker: m; entry a&#xA;give each connection an inbox prefix of its own, _INBOX_&lt;nonce&gt;.&gt;, and connect with it</failure>
    </testcase>
    <testcase classname="generic.A002" name="A002 can read the answers that others get: worker (rows.yaml)" time="0">
      <failure message="hears\u001b[2J &lt;all&gt;" type="error">error A002 worker: hears\u001b[2J &lt;all&gt;; entry b; witness b.c; at rows.yaml:3&#xA;give each connection an inbox prefix of its own, _INBOX_&lt;nonce&gt;.&gt;, and connect with it</failure>
    </testcase>
    <testcase classname="generic.A003" name="A003 connection types are missing or too wide" time="0"></testcase>
    <testcase classname="generic.A004" name="A004 a grant covers all of JetStream, all buckets or all of $SYS: bob (creds/bob b.creds)" time="0">
      <failure message="reaches every verb" type="error">error A004 bob: reaches every verb; entry $JS.API.&gt;; witness $JS.API.STREAM.PURGE.S; at creds/bob b.creds&#xA;grant only the requests that its calls need: cotalctl explain CALL lists them, and cotalctl learn watches a program</failure>
    </testcase>
    <testcase classname="generic.A005" name="A005 a subscribe allow that ends in * admits deeper subjects" time="0"></testcase>
    <testcase classname="generic.A006" name="A006 a key or filter that ends in * admits &gt;" time="0"></testcase>
    <testcase classname="generic.A007" name="A007 a wildcard is inside a token" time="0"></testcase>
    <testcase classname="generic.A008" name="A008 the credential never expires" time="0"></testcase>
    <testcase classname="generic.A009" name="A009 the credential was issued in the future" time="0"></testcase>
    <testcase classname="generic.A010" name="A010 allow_responses widens publish: worker" time="0">
      <failure message="m" type="warning">warning A010 worker: m&#xA;keep it if the user answers requests, and limit who may send those</failure>
    </testcase>
    <testcase classname="generic.A011" name="A011 the credential differs from what its profile compiles to" time="0"></testcase>
    <testcase classname="generic.A012" name="A012 the server ignores an entry" time="0"></testcase>
    <testcase classname="generic.A013" name="A013 something could not be checked: dan (creds/dan.creds)" time="0">
      <failure message="no profile is stated" type="warning">warning A013 dan: no profile is stated; at creds/dan.creds&#xA;give what is missing: the tags that minting writes, the contract, or the account&#39;s JWT</failure>
    </testcase>
    <testcase classname="generic.A014" name="A014 can create a consumer with any filter" time="0"></testcase>
    <testcase classname="generic.A015" name="A015 can create a durable by the old request, which has no filter" time="0"></testcase>
    <testcase classname="generic.A016" name="A016 can act on the consumers of others" time="0"></testcase>
    <testcase classname="generic.A017" name="A017 can read a whole stream" time="0"></testcase>
    <testcase classname="generic.A018" name="A018 can read metadata of streams or consumers" time="0"></testcase>
    <testcase classname="generic.A019" name="A019 can pull messages by acknowledging" time="0"></testcase>
    <testcase classname="generic.A020" name="A020 a grant names an unknown verb of the JetStream API" time="0"></testcase>
    <testcase classname="generic.A021" name="A021 can change or delete streams or consumers" time="0"></testcase>
    <testcase classname="generic.A022" name="A022 a user outside the system account has a $SYS grant" time="0"></testcase>
    <testcase classname="generic.A023" name="A023 a system user can answer in the place of the servers" time="0"></testcase>
    <testcase classname="generic.A024" name="A024 message headers reach beyond the granted subject" time="0"></testcase>
    <testcase classname="generic.A025" name="A025 a grant is wholly denied, or its answers cannot be received" time="0"></testcase>
    <testcase classname="generic.A026" name="A026 a client needs another grant to use this one" time="0"></testcase>
    <testcase classname="generic.A027" name="A027 the credential is too long for the server" time="0"></testcase>
    <testcase classname="generic.A028" name="A028 can read every JetStream request of the account" time="0"></testcase>
    <testcase classname="generic.A029" name="A029 receives every write of a bucket or object store" time="0"></testcase>
    <testcase classname="generic.A030" name="A030 a grant reaches the server&#39;s own MQTT subjects" time="0"></testcase>
    <testcase classname="generic.A031" name="A031 the credential has expired" time="0"></testcase>
    <testcase classname="generic.A032" name="A032 the credential is valid for too long" time="0"></testcase>
    <testcase classname="generic.A033" name="A033 can forge an answer to any client" time="0"></testcase>
    <testcase classname="generic.A034" name="A034 a grant reaches subjects that servers use among themselves" time="0"></testcase>
    <testcase classname="generic.A035" name="A035 the server refuses the login now, or from some clients" time="0"></testcase>
    <testcase classname="generic.A036" name="A036 an entry does not match what it seems to name" time="0"></testcase>
    <testcase classname="generic.A037" name="A037 js_ack_fc_v2 moves acknowledgements out of their grant" time="0"></testcase>
    <testcase classname="generic.A038" name="A038 JetStream grants in an account without JetStream" time="0"></testcase>
    <testcase classname="generic.A040" name="A040 a mapping changes which subject permissions are checked on" time="0"></testcase>
    <testcase classname="generic.A041" name="A041 an account exports too much" time="0"></testcase>
    <testcase classname="generic.A042" name="A042 an account imports what it should not" time="0"></testcase>
    <testcase classname="generic.A043" name="A043 default permissions are missing or too wide" time="0"></testcase>
    <testcase classname="generic.A044" name="A044 an account limit is off" time="0"></testcase>
    <testcase classname="generic.A045" name="A045 an auth callout decides who gets in" time="0"></testcase>
    <testcase classname="generic.A046" name="A046 a signing key without a scope can issue any permission" time="0"></testcase>
    <testcase classname="generic.A047" name="A047 the credential is revoked, or a revocation misses it" time="0"></testcase>
    <testcase classname="generic.A048" name="A048 a scope&#39;s template loses entries" time="0"></testcase>
    <testcase classname="generic.A049" name="A049 a tag or name puts wildcards or tokens into a template" time="0"></testcase>
    <testcase classname="generic.A050" name="A050 tags with several values multiply in a template" time="0"></testcase>
    <testcase classname="generic.A051" name="A051 a user of a scoped key has permissions or limits of its own" time="0"></testcase>
    <testcase classname="generic.A052" name="A052 signed by a key that the account or operator does not have" time="0"></testcase>
    <testcase classname="generic.A053" name="A053 the signer&#39;s JWT was not given" time="0"></testcase>
    <testcase classname="generic.A054" name="A054 the operator&#39;s keys are used loosely" time="0"></testcase>
    <testcase classname="generic.A055" name="A055 a JWT has a field that is not known" time="0"></testcase>
    <testcase classname="generic.A056" name="A056 a JWT of a type that is not checked" time="0"></testcase>
    <testcase classname="generic.A057" name="A057 message traces are published on a subject of the account" time="0"></testcase>
    <testcase classname="generic.A058" name="A058 the JWT alone connects" time="0"></testcase>
    <testcase classname="generic.A059" name="A059 anyone can sign with the key" time="0"></testcase>
    <testcase classname="generic.A060" name="A060 the server requires no credentials" time="0"></testcase>
    <testcase classname="generic.A061" name="A061 connections without credentials are given a user&#39;s powers" time="0"></testcase>
    <testcase classname="generic.A062" name="A062 a plaintext password, or one token for all clients" time="0"></testcase>
    <testcase classname="generic.A063" name="A063 a leaf node or MQTT listener serves an account with limited users" time="0"></testcase>
    <testcase classname="generic.A064" name="A064 a cluster or gateway listener asks for neither credentials nor certificates" time="0"></testcase>
    <testcase classname="generic.A065" name="A065 a mapping in a configuration changes which subject permissions are checked on" time="0"></testcase>
    <testcase classname="generic.A066" name="A066 an account of a configuration exports too much" time="0"></testcase>
    <testcase classname="generic.A067" name="A067 the system account is used for application data" time="0"></testcase>
    <testcase classname="generic.A068" name="A068 the server refuses the configuration" time="0"></testcase>
    <testcase classname="generic.A069" name="A069 max_control_line is too small for the credentials" time="0"></testcase>
    <testcase classname="generic.A070" name="A070 can make the server write into a store, and no residual declares it" time="0"></testcase>
    <testcase classname="generic.A071" name="A071 a residual declares a deputy class that its row does not give" time="0"></testcase>
    <testcase classname="generic.A072" name="A072 can make the server publish stored messages anywhere" time="0"></testcase>
    <testcase classname="generic.A073" name="A073 a configuration has an older JWT than the other files" time="0"></testcase>
    <testcase classname="generic.A074" name="A074 the address of a route, gateway or hub lacks the login that is needed there" time="0"></testcase>
    <testcase classname="generic.A075" name="A075 an auth callout cannot be answered from the hub" time="0"></testcase>
    <testcase classname="generic.A076" name="A076 a connected user is in no file" time="0"></testcase>
    <testcase classname="generic.A077" name="A077 the routes and gateways let JetStream elect two leaders" time="0"></testcase>
    <testcase classname="generic.A080" name="A080 a waiver has expired" time="0"></testcase>
    <testcase classname="generic.A081" name="A081 a waiver matches no finding" time="0"></testcase>
    <testcase classname="generic.A082" name="A082 an entry of the baseline matches no finding" time="0"></testcase>
    <testcase classname="generic.A083" name="A083 a waiver expires in more than a year" time="0"></testcase>
    <testcase classname="generic.A090" name="A090 a user has no password" time="0"></testcase>
    <testcase classname="generic.A091" name="A091 connections without a JWT become the default sentinel" time="0"></testcase>
    <testcase classname="generic.A092" name="A092 a leaf node remote joins an account with limited users to another server" time="0"></testcase>
    <testcase classname="generic.A093" name="A093 an auth callout sends logins unencrypted" time="0"></testcase>
    <testcase classname="generic.A094" name="A094 a variable in quotes is itself the password" time="0"></testcase>
    <testcase classname="generic.A095" name="A095 a secret of the server itself is in plain text" time="0"></testcase>
    <testcase classname="generic.A096" name="A096 variables or files of a configuration are not available here" time="0"></testcase>
    <testcase classname="generic.A097" name="A097 the accounts of an operator were not given" time="0"></testcase>
    <testcase classname="generic.A098" name="A098 no listener serves the connection types of a user" time="0"></testcase>
    <testcase classname="generic.A099" name="A099 the server ignores a setting, or reads it at random" time="0"></testcase>
    <testcase classname="generic.A100" name="A100 a risk that the contract accepts" time="0"></testcase>
    <testcase classname="generic.A110" name="A110 a row was never compiled" time="0"></testcase>
    <testcase classname="generic.A111" name="A111 nothing says who may use a store" time="0"></testcase>
    <testcase classname="generic.A112" name="A112 nothing confines a profile" time="0"></testcase>
    <testcase classname="generic.A113" name="A113 no profile may create a store or consumer" time="0"></testcase>
    <testcase classname="generic.A114" name="A114 a guard is weaker than in the base, or new" time="0"></testcase>
    <testcase classname="generic.A115" name="A115 the contract breaks a guard of the base" time="0"></testcase>
    <testcase classname="generic.A116" name="A116 a fixture or a test of a rule fails" time="0"></testcase>
    <testcase classname="generic.A117" name="A117 a required grant is gone" time="0"></testcase>
    <testcase classname="generic.A118" name="A118 no row serves an owner" time="0"></testcase>
    <testcase classname="generic.A119" name="A119 a withdrawn grant is still given" time="0"></testcase>
    <testcase classname="generic.A120" name="A120 the built-in contract has changed since it was copied" time="0"></testcase>
    <testcase classname="generic.A121" name="A121 something that logins depend on expires soon" time="0"></testcase>
    <testcase classname="generic.A122" name="A122 the server&#39;s version has known security holes" time="0"></testcase>
    <system-out>error A001 worker: m; waived until 2031-01-01: until the move&#xA;error A004 UAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA: reaches every bucket; entry $KV.&gt;; at /elsewhere/carol.creds; in the baseline&#xA;note A100 server: ECHO, OTHER of row Q; entry y&#xA;note A100 worker: ECHO of row R; entry x&#xA;</system-out>
    <system-err></system-err>
  </testsuite>
  <testsuite id="1" name="cotalctl audit: input" package="input" timestamp="2030-01-02T03:04:05" hostname="localhost" tests="2" failures="0" errors="2" skipped="0" time="0">
    <properties></properties>
    <testcase classname="input" name="c/rows.yaml:4:7: row X does not compile" time="0">
      <error message="c/rows.yaml:4:7: row X does not compile" type="unjudged"></error>
    </testcase>
    <testcase classname="input" name="bad.creds: JWT, got none, want one" time="0">
      <error message="bad.creds: JWT, got none, want one" type="unjudged"></error>
    </testcase>
    <system-out></system-out>
    <system-err></system-err>
  </testsuite>
  <testsuite id="2" name="cotalctl audit: other" package="other" timestamp="2030-01-02T03:04:05" hostname="localhost" tests="2" failures="1" errors="0" skipped="0" time="0">
    <properties></properties>
    <testcase classname="other.C101" name="C101 C101: agent (cotal-v0.5/rows-subjects-callers-agents.yaml)" time="0">
      <failure message="publishes as anybody \u0000\u001b[2J\u202e]]&gt;" type="error">error C101 agent: publishes as anybody \u0000\u001b[2J\u202e]]&gt;; entry x.*; witness x.y; at cotal-v0.5/rows-subjects-callers-agents.yaml:12&#xA;</failure>
    </testcase>
    <testcase classname="other.T100" name="T100 T100" time="0"></testcase>
    <system-out>note T100 worker: m; entry z&#xA;</system-out>
    <system-err></system-err>
  </testsuite>
</testsuites>
