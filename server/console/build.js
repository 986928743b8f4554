// Bundles src into dist. That folder is committed, so that the server builds without Node; --check compares it.
import { build } from "esbuild";
import fs from "node:fs";
import path from "node:path";

const { outputFiles, metafile } = await build({
  entryPoints: ["src/main.tsx", "src/index.html", "src/icon.svg"],
  loader: { ".html": "copy", ".svg": "copy" },
  outdir: "dist",
  bundle: true,
  minify: true,
  metafile: true,
  write: false,
});

const packages = new Set(
  Object.keys(metafile.inputs).flatMap((file) => file.match(/^node_modules\/(@[^/]+\/)?[^/]+/)?.[0] ?? []),
);
const licence = (folder) => `${folder.replace("node_modules/", "")}\n\n${fs.readFileSync(`${folder}/LICENSE`, "utf8")}`;
const files = [...outputFiles, { path: "dist/LICENSES.txt", text: [...packages].sort().map(licence).join("\n\n") }];

fs.mkdirSync("dist", { recursive: true });
for (const file of files) {
  if (!process.argv.includes("--check")) {
    fs.writeFileSync(file.path, file.text);
  } else if (fs.readFileSync(file.path, "utf8") !== file.text) {
    throw new Error(`dist/${path.basename(file.path)} is out of date: run make console`);
  }
}
