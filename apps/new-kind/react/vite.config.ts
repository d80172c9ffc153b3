import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";

export default defineConfig({
  plugins: [react()],
  resolve: { dedupe: ["react"] }, // the troupe package is linked, and must use this project's React
  server: { host: "127.0.0.1", port: Number(process.env.PORT ?? 5173), watch: { ignored: ["**/.troupe/**"] } },
});
