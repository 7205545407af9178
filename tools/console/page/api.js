// Asks the console.
import { visible } from "./dom.js";

const STOPPED =
  "The console has stopped.\nStart it again with 'coordctl console', and open the new address.";

// Ids and generations above 2^53 stay exact, as strings.
const exact = (_, value, context) =>
  typeof value === "number" && value > Number.MAX_SAFE_INTEGER ? (context?.source ?? value) : value;

// After a failure, the answer has `error` and `text`. The error is the library's name for it,
// STOPPED if the console is gone, or REJECTED if the console did not take the request. `isSilence`
// says that the failure is not the cell's answer.
export async function call(route, query = {}, options = {}) {
  const given = new URLSearchParams(
    Object.entries(query).filter(([, value]) => value !== undefined),
  );
  let response, text;
  try {
    response = await fetch(`api/${route}?${given}`, options);
    text = await response.text();
  } catch {
    return { error: "STOPPED", text: STOPPED, isSilence: true };
  }
  if (response.headers.get("Content-Type") !== "application/json")
    return { error: "REJECTED", text, isSilence: true };
  const answer = JSON.parse(text, exact);
  return response.ok
    ? answer
    : { error: answer.error, text: visible(answer.text), isSilence: response.status === 503 };
}

// Returns only what the cell has said, which may be a refusal. So a view cannot mistake silence for
// an empty list.
export async function get(route, query, options) {
  const answer = await call(route, query, options);
  if (answer.isSilence) throw new Error(answer.text);
  return answer;
}
