// @ts-check
// Ann sends Bob a message with jmap-jam, and Bob finds it by changes and by search, and reads it.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const [modules, sessionUrl, tokens] = process.argv.slice(2);
const { JamClient } = await import(`${modules}/node_modules/jmap-jam/dist/index.js`);
const [ann, bob] = readFileSync(tokens, "utf8")
  .split("\n")
  .map((bearerToken) => new JamClient({ sessionUrl, bearerToken }));
const anns = { accountId: await ann.getPrimaryAccount() };
const bobs = { accountId: await bob.getPrimaryAccount() };
const [{ state: sinceState }] = await bob.api.Email.get({ ...bobs, ids: [] });

const bytes = new Uint8Array([0, 255, 10, 13]);
const { blobId } = await ann.uploadBlob(anns.accountId, bytes);
const [{ identities, drafts, sent }] = await ann.requestMany((t) => ({
  identities: t.Identity.get(anns),
  drafts: t.Mailbox.query({ ...anns, filter: { role: "drafts" } }),
  sent: t.Mailbox.query({ ...anns, filter: { role: "sent" } }),
}));
const draft = {
  mailboxIds: { [drafts.ids[0]]: true },
  keywords: { $draft: true },
  from: [{ email: identities.list[0].email }],
  bcc: [{ email: (await bob.session).username }],
  subject: "Grüße",
  bodyValues: { text: { value: "The quince is ripe.\n" } },
  textBody: [{ partId: "text" }],
  attachments: [{ blobId, name: "1/2 größe.bin", type: "application/x-test" }],
};
const [{ created }] = await ann.api.Email.set({ ...anns, create: { draft } });
const [submitted] = await ann.api.EmailSubmission.set({
  ...anns,
  create: { it: { emailId: created.draft.id, identityId: identities.list[0].id } },
  onSuccessUpdateEmail: { "#it": { mailboxIds: { [sent.ids[0]]: true }, "keywords/$draft": null } },
});
assert.equal(submitted.created.it.deliveryStatus[draft.bcc[0].email].delivered, "yes");
const [filed] = await ann.api.Email.query({ ...anns, filter: { inMailbox: sent.ids[0] } });
assert.deepEqual(filed.ids, [created.draft.id]);

const [{ changes, found, emails }] = await bob.requestMany((t) => {
  const changes = t.Email.changes({ ...bobs, sinceState });
  const found = t.Email.query({ ...bobs, filter: { text: "quince" } });
  const emails = t.Email.get({ ...bobs, ids: found.$ref("/ids"), fetchTextBodyValues: true });
  return { changes, found, emails };
});
assert.deepEqual(changes.created, found.ids);
const [email] = emails.list;
assert.deepEqual([email.subject, email.bcc], [draft.subject, null]);
assert.equal(email.bodyValues[email.textBody[0].partId].value, draft.bodyValues.text.value);
const [file] = email.attachments;
const download = await bob.downloadBlob({
  ...bobs,
  blobId: file.blobId,
  mimeType: file.type,
  fileName: file.name,
});
assert.deepEqual(new Uint8Array(await download.arrayBuffer()), bytes);

await bob.api.Email.set({ ...bobs, update: { [email.id]: { "keywords/$seen": true } } });
const [next] = await bob.api.Email.changes({ ...bobs, sinceState: changes.newState });
assert.deepEqual(next.updated, [email.id]);
console.log("all done");
