import {
  accepts,
  findingName,
  labelAnswerOf,
  parseAnswers,
  type ServiceAnswers,
} from "../../../src/api/syntax/findings.ts";
import { refused, table } from "../../support/tables.ts";

table("the name of a finding", (subject: string) => findingName("file", subject), {
  "keeps a path": ["conf/prod.yml", "file:conf/prod.yml"],
  "has no spaces or commas": ["a b,c.yml", "file:a%20b%2Cc.yml"],
  "is ASCII": ["ü\ud800", "file:%C3%BC?"],
});

table("an answer to login:a.test", (answer: string) => accepts(answer, "login:a.test"), {
  "its name": ["login:a.test", true],
  "with a note": ["login:a.test for the launch", true],
  "its wildcard": ["login:*", true],
  "another site": ["login:a.test/admin", false],
  "another protection": ["allow:a.test", false],
  "another wildcard": ["allow:*", false],
});

table("a list of answers", (text: string) => parseAnswers("--accept", text), {
  empty: ["", []],
  "with spaces and notes": [" data:db ,login:a  new\tnote,", ["data:db", "login:a new note"]],
  "a word": ["yes", refused(/--accept: "yes" is not the name of a finding/)],
  "no subject": ["login:", refused(/is not the name/)],
  "too many": ["a:b,".repeat(201), refused(/may have 200 answers/)],
});

const renewed = "data:db 1970-01-01T00:00:00";
const yes = ["data:db"];
const label = (service: string, before: string[], after: string[]) => ({ service, before, after });

table(
  "the labels' answer to a finding",
  ([service, ...labels]: [string, ...ServiceAnswers[]]) => {
    const { isAnswered, answer } = labelAnswerOf({ name: "data:db", service }, labels, 0);
    if (isAnswered) return "fresh";
    return answer === "data:db" ? "none" : answer;
  },
  {
    "none for another name": [["db", label("db", [], ["data:web"])], "none"],
    "none if the write removes it, and it would be spent": [["db", label("db", yes, [])], renewed],
    "fresh if the write brings it": [["db", label("db", [], yes)], "fresh"],
    "also on another service": [["db", label("new", [], yes)], "fresh"],
    "also after a partial deploy": [["db", label("web", yes, yes), label("db", [], yes)], "fresh"],
    "spent if it has stayed": [["db", label("db", yes, yes)], renewed],
    "also on another service, where it has stayed": [["db", label("web", yes, yes)], renewed],
    "also if a new service brings it along": [
      ["db", label("db", yes, []), label("new", [], yes)],
      renewed,
    ],
    "also for the whole stack": [["", label("web", yes, yes), label("new", [], yes)], renewed],
    "fresh again with a note": [["db", label("db", yes, ["data:db again"])], "fresh"],
  },
);
