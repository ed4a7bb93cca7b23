base:
  name: Local users
  type: HTPasswd
  mappingMethod: claim
  htpasswd: {fileData: {name: users}}
keys: {secrets: {users: [htpasswd], raw: [users.htpasswd]}}
cases:
- it: as it is; no redirect URL, so a space in the name is fine
  finds: []
- it: an empty mapping method is claim
  merge: {mappingMethod: ""}
  finds: []
- it: add
  merge: {mappingMethod: add}
  finds: []
- it: a mapping method of version 3
  merge: {mappingMethod: generate}
  finds: ["refusal mapping-unknown mappingMethod"]
- it: a mapping method in capitals
  merge: {mappingMethod: Claim}
  finds: ["refusal mapping-unknown mappingMethod"]
- it: no file
  merge: {htpasswd: {fileData: null}}
  finds: ["refusal required htpasswd.fileData.name"]
- it: a file under another key
  merge: {htpasswd: {fileData: {name: raw}}}
  finds: ["refusal reference-key-missing htpasswd.fileData.name"]
- it: a Secret that is not there
  merge: {htpasswd: {fileData: {name: user}}}
  finds: ["refusal reference-missing htpasswd.fileData.name"]
- it: a Secret that a controller creates
  merge: {htpasswd: {fileData: {name: user}}}
  keys: {generatedSecrets: [user]}
  finds: ["notice reference-unchecked htpasswd.fileData.name"]
- it: a name that no Secret has
  merge: {htpasswd: {fileData: {name: users-}}}
  finds: ["refusal reference-name htpasswd.fileData.name"]
- it: no name
  merge: {name: null}
  finds: ["refusal required name"]
- it: an empty name
  merge: {name: ""}
  finds: ["refusal required name"]
- it: a dot
  merge: {name: .}
  finds: ["refusal name-not-a-segment name"]
- it: two dots
  merge: {name: ..}
  finds: ["refusal name-not-a-segment name"]
- it: a slash
  merge: {name: a/b}
  finds: ["refusal name-not-a-segment name"]
- it: a percent sign
  merge: {name: a%b}
  finds: ["refusal name-not-a-segment name"]
- it: a colon
  merge: {name: "a:b"}
  finds: ["refusal name-not-a-segment name"]
- it: three dots are a name
  merge: {name: ...}
  finds: []
- it: a placeholder for a name
  merge: {name: <idp_provider_name>}
  finds: ["warning placeholder name"]
- it: no type
  merge: {type: null}
  finds: ["refusal type-missing type"]
- it: an empty type
  merge: {type: ""}
  finds: ["refusal type-missing type"]
- it: the type as the documentation writes it
  merge: {type: htpasswd}
  finds: ["refusal type-unknown type"]
- it: another type
  merge: {type: Keystone}
  finds: ["refusal member-missing keystone", "refusal member-of-another-type htpasswd"]
- it: no member
  merge: {htpasswd: null}
  finds: ["refusal member-missing htpasswd"]
- it: two members
  merge: {ldap: {url: nonsense}}
  finds: ["refusal member-of-another-type ldap"]
- it: three members
  merge: {ldap: {}, openID: {}}
  finds: ["refusal member-of-another-type ldap", "refusal member-of-another-type openID"]
- it: the member under another name
  merge: {htpasswd: null, htPasswd: {fileData: {name: users}}}
  finds: ["warning unknown-field htPasswd", "refusal member-missing htpasswd"]
- it: fields of version 3
  merge: {challenge: true, login: true}
  finds: ["warning unknown-field challenge", "warning unknown-field login"]
- it: the type one level too deep
  merge: {htpasswd: {type: HTPasswd}}
  finds: ["warning unknown-field htpasswd.type"]
