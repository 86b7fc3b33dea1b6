import assert from "node:assert/strict";
import { Template } from "../../../src/base/template/template.ts";
import { placeholderFiller, probeContext, templateLimits } from "../../../src/model/placeholder.ts";

// Each result is what Docker CLI 29.5 prints for `docker context inspect default --format TEMPLATE`.
const results: readonly (readonly [given: string, want: string])[] = [
  ['{{"p@ss w/ö:~*\'!+" | urlquery}}', "p%40ss+w%2F%C3%B6%3A~%2A%27%21%2B"],
  ['{{urlquery "a" 1 2 "b"}}', "a1+2b"],
  ['{{html "<a href=\'x\'>\\"&\\x00"}}', "&lt;a href=&#39;x&#39;&gt;&#34;&amp;\ufffd"],
  [
    '{{js "<a=\'x\'>\\"&\\\\\\n\\té\\u2028\\x7f"}}',
    "\\u003Ca\\u003D\\'x\\'\\u003E\\\"\\u0026\\\\\\u000A\\u0009é\\u2028\u007f",
  ],
  ['{{print "a" "b" 1 2 "c" true nil 1.5}}', "ab1 2ctrue <nil> 1.5"],
  ['{{println "a" 1 nil}}', "a 1 <nil>\n"],
  ['{{or "a" (index "" 5)}} {{and 0 (index "" 5)}} {{"z" | and 1}} {{"z" | or 0}}', "a 0 z z"],
  ['{{len "é€"}} {{index "abc" 1}} {{slice "éab" 2 3}} {{slice "abc"}}', "5 98 a abc"],
  ['{{lt "\\uff5e" "\\U0001F600"}} {{eq \'a\' 97}} {{ne 1 2}}', "true true true"],
  [
    "{{0x1F}} {{0o17}} {{017}} {{0b11}} {{1_000}} {{+3}} {{-0x10}} {{.5}} {{1e3}} {{'\\n'}} {{'}'}} {{'\"'}}",
    "31 15 15 3 1000 3 -16 0.5 1000 10 125 34",
  ],
  ["{{0.00001}} {{1234567.5}} {{1e21}} {{-2.5}}", "1e-05 1.2345675e+06 1e+21 -2.5"],
  ['{{"\\x41\\101\\u00e9\\xc3\\xa9\\a\\v\\\\n"}}', "AAéé\u0007\u000b\\n"],
  ["a {{- /* it's \"one }} */ -}} b", "ab"],
  ["{{$größe := 1}}{{$größe}}", "1"],
  [
    "{{range 3}}{{.}}{{end}} {{range $i := 2}}{{$i}}{{end}} {{range 0}}x{{else}}none{{end}}",
    "012 01 none",
  ],
  ["{{$last := 0}}{{range $last = 3}}{{end}}{{$last}}", "2"],
  [
    '{{define "row"}}<{{.}}{{$}}>{{end}}{{template "row" 1}}{{block "more" "x"}}({{.}}){{end}}{{template "more" 2}}',
    "<11>(x)(2)",
  ],
  ['{{template "later"}}{{define "later"}}{{.}}{{end}}', "<no value>"],
  [
    '{{printf "%b %o %O %x %X %#x %#X %#o %#b %c %q %U" 5 8 8 255 255 255 255 8 5 233 97 233}}',
    "101 10 0o10 ff FF 0xff 0XFF 010 0b101 é 'a' U+00E9",
  ],
  [
    '{{printf "%+d|% d|%05d|%-5d|%.3d|%6.3d|%06.3d|%x|%+v" 1 1 -42 7 7 7 7 -255 3}}',
    "+1| 1|-0042|7    |007|   007|   007|-ff|3",
  ],
  [
    '{{printf "%5s|%-5s|%05s|%.2s|%3s|%v|%#v" "é" "a" "a" "éab" "😀" "a" "a"}}',
    '    é|a    |0000a|éa|  😀|a|"a"',
  ],
  [
    '{{printf "%q %+q %#q %#q" "é\\n\\"\'\\x01\\u00a0" "é😀" "a\\\\b" "a`"}}',
    '"é\\n\\"\'\\x01\\u00a0" "\\u00e9\\U0001f600" `a\\b` "a`"',
  ],
  [
    '{{printf "%x %X % x %#x %# x %.1x" "é" "é" "ab" "ab" "ab" "ab"}}',
    "c3a9 C3A9 61 62 0x6162 0x61 0x62 61",
  ],
  [
    '{{printf "%.1f %.0f %.0f %.2f %f %8.2f %08.2f %+.1f" 1.25 0.5 1.5 1.005 1.5 3.14159 -3.14159 0.35}}',
    "1.2 0 2 1.00 1.500000     3.14 -0003.14 +0.3",
  ],
  [
    '{{printf "%e %.1E %g %g %.3g %G %.2v" 1234.5 1.25 0.5 1234567.5 1234.5 1e-7 3.14159}}',
    "1.234500e+03 1.2E+00 0.5 1.2345675e+06 1.23e+03 1E-07 3.1",
  ],
  [
    '{{printf "%t %v %T %T %T %T" true false 1 1.5 "a" true}}',
    "true false int float64 string bool",
  ],
  [
    '{{printf "%[2]s %[1]s %s" "a" "b"}} {{printf "%*d|%-*d|%.*f" 3 1 3 1 1 2.55}}',
    "b a b   1|1  |2.5",
  ],
  [
    '{{printf "%d %s %s %d %z %d %v" "1" 1 true 1.5 1 nil nil}}',
    "%!d(string=1) %!s(int=1) %!s(bool=true) %!d(float64=1.5) %!z(int=1) %!d(<nil>) <nil>",
  ],
  [
    '{{printf "%s %s" "a"}} {{printf "%s" "a" "b" 1}} {{printf "%[3]s" "a"}} {{printf "100%"}} {{printf "%*d" "a" 1}}',
    "a %!s(MISSING) a%!(EXTRA string=b, int=1) %!s(BADINDEX) 100%!(NOVERB) %!(BADWIDTH)1",
  ],
  [
    '{{printf "%q %s %3v %T" (split "a,b" ",") (split "a,b" ",") (split "a,b" ",") (split "a" ",")}}',
    '["a" "b"] [a b] [  a   b] []string',
  ],
  ['{{title "a-b c_d é"}}', "A-B C_d É"],
];

describe("a template gives Go's result", () => {
  for (const [given, want] of results) {
    it(given, () => assert.equal(new Template(given).render({}), want));
  }

  it("with a tab or line break in a string, as --format makes them", () => {
    assert.equal(new Template('{{printf "%s\t\n" "a"}}').render({}), "a\t\n");
  });

  it("when it trims next to a no-break space", () => {
    assert.equal(new Template("a\u00a0 {{- 1 -}} \u00a0b").render({}), "a\u00a01\u00a0b");
  });

  it("for a null value in and", () => {
    assert.equal(new Template("{{if and .A 1}}yes{{else}}no{{end}}").render({ A: null }), "no");
  });

  it("in a service, where join takes the separator first", () => {
    const text =
      '{{join "-" "db" .Task.Slot}} {{join (split "a,b" ",") "+"}} {{index .Task.ID 24}}';
    assert.equal(placeholderFiller(probeContext({}), templateLimits.names)(text), "db-1 a+b 120");
  });
});

describe("a template is refused", () => {
  const refusals: readonly (readonly [given: string, says: RegExp])[] = [
    ['{{define "a"}}{{template "a"}}{{end}}{{template "a"}}', /more than 200 nested/],
    ['{{template "a"}}', /template "a" is not defined/],
    ['{{define "a"}}{{nope}}{{end}}', /function "nope" is not known/],
    ['{{$x := 1}}{{define "a"}}{{$x}}{{end}}{{template "a"}}', /variable "\$x" is not known/],
    ["{{range 9999999999}}{{end}}", /does not come to an end/],
    ['{{range 9999}}{{$x := printf "%999999d" 1}}{{end}}', /makes more than \d+ characters/],
    [`{{printf "${"%999999[1]d".repeat(80)}" 1}}`, /makes more than \d+ characters/],
    ['{{call "a"}}', /call takes a function/],
    ['{{"\\q"}}', /cannot be read/],
    ["{{'ab'}}", /cannot be read/],
  ];
  for (const [given, says] of refusals) {
    it(given.slice(0, 80), () => assert.throws(() => new Template(given).render({}), says));
  }
});
