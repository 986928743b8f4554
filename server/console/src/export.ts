// Results as files. Anyone may have written the rows, so a spreadsheet must not run them as formulas.

import { strToU8, zipSync } from "fflate";
import type { Outcome } from "./api";

interface Cell {
  text: string | null;
  isNumber: boolean;
}

/** The limits of spreadsheets. */
const DIGITS_MAX = 15;
const CELL_LENGTH_MAX = 32_767;

export function isNumeric(type = ""): boolean {
  return /^(smallint|integer|bigint|numeric(\(.*\))?|real|double precision)$/.test(type);
}

function cells({ columns, rows, omits_values }: Outcome): Cell[][] {
  if (omits_values) throw new Error("Some values are too large for the console. Use \\copy in psql.");
  const numeric = (columns ?? []).map(([, type]) => isNumeric(type));
  const cell = (text: string | null, at: number): Cell => ({
    text,
    isNumber: !!numeric[at] && /^-?\d+(\.\d+)?(e[-+]\d+)?$/.test(text ?? ""),
  });
  return [(columns ?? []).map(([text]) => ({ text, isNumber: false })), ...rows.map((row) => row.map(cell))];
}

/** A reader that expects another separator also begins a cell inside our quotes. */
const FORMULA = /(^|[;\t\r\n])(?=[ "]*[-=+@＝＋－＠])/g;

function csv(rows: Cell[][]): BlobPart {
  const field = ({ text, isNumber }: Cell): string | null =>
    text === null || isNumber ? text : `"${text.replace(FORMULA, "$1'").replaceAll('"', '""')}"`;
  // Without the byte order mark Excel does not read UTF-8.
  return "\ufeff" + rows.map((row) => row.map(field).join(",") + "\r\n").join("");
}

function xlsxCell({ text, isNumber }: Cell): string {
  if (text === null) return "<c/>";
  if (isNumber && text.replace(/e.*|\D/g, "").length <= DIGITS_MAX) return `<c><v>${text}</v></c>`;
  if (text.length > CELL_LENGTH_MAX) throw new Error("A value is too long for a cell of a spreadsheet. Use CSV.");

  // What XML cannot hold is written as _xHHHH_, and so is the start of what looks like that.
  const escaped = text
    .replace(
      /[^\t\n\r -\ufffd]|_(?=x[\da-f]{4}_)/gi,
      (own) => `_x${own.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}_`,
    )
    .replace(/[<>&\r]/g, (own) => `&#${own.charCodeAt(0)};`);
  return `<c t="inlineStr"><is><t xml:space="preserve">${escaped}</t></is></c>`;
}

/** Its cells have types, so 007 and 1-2 stay as they are. */
function xlsx(rows: Cell[][]): BlobPart {
  const [schemas, type] = ["http://schemas.openxmlformats.org", "application/vnd.openxmlformats"];
  const [main, links] = [`${schemas}/spreadsheetml/2006/main`, `${schemas}/officeDocument/2006/relationships`];
  const link = (kind: string, target: string): string => `<Relationships xmlns="${schemas}/package/2006/relationships">
    <Relationship Id="rId1" Type="${links}/${kind}" Target="${target}"/></Relationships>`;

  const data = rows.map((row, at) => `<row r="${at + 1}">${row.map(xlsxCell).join("")}</row>`).join("");
  const parts = {
    "[Content_Types].xml": `<Types xmlns="${schemas}/package/2006/content-types">
      <Default Extension="rels" ContentType="${type}-package.relationships+xml"/>
      <Override PartName="/xl/workbook.xml" ContentType="${type}-officedocument.spreadsheetml.sheet.main+xml"/>
      <Override PartName="/xl/worksheets/sheet1.xml" ContentType="${type}-officedocument.spreadsheetml.worksheet+xml"/></Types>`,
    "_rels/.rels": link("officeDocument", "xl/workbook.xml"),
    "xl/_rels/workbook.xml.rels": link("worksheet", "worksheets/sheet1.xml"),
    "xl/workbook.xml": `<workbook xmlns="${main}" xmlns:r="${links}"><sheets><sheet name="Result" sheetId="1" r:id="rId1"/></sheets></workbook>`,
    "xl/worksheets/sheet1.xml": `<worksheet xmlns="${main}"><sheetData>${data}</sheetData></worksheet>`,
  };
  return zipSync(Object.fromEntries(Object.entries(parts).map(([name, text]) => [name, strToU8(text)])));
}

/** Throws if the format cannot hold a value. */
export function download(outcome: Outcome, format: "csv" | "xlsx"): void {
  const { rows, count } = outcome;
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([{ csv, xlsx }[format](cells(outcome))]));
  link.download = `result${rows.length < count ? `-first-${rows.length}-of-${count}` : ""}.${format}`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
